cairn_test(kv_supervisor_test
  SOURCES controller_test.cc joiner_test.cc leadership_test.cc start_trace_test.cc supervisor_test.cc
          ../../raft/core/trace_file.cc
  DEPS cairn_maintenance
  PCH grpc)

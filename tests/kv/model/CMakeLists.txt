cairn_test(kv_model_test
  SOURCES alarm_test.cc encoding_test.cc moment_test.cc session_command_test.cc text_test.cc
  DEPS cairn_kv_model cairn_proto_etcd
  PCH grpc)
cairn_reads_source_tree(encoding_test.cc)

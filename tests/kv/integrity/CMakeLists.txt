cairn_test(kv_integrity_test
  SOURCES scrub_test.cc state_comparison_test.cc quarantine_test.cc
  DEPS cairn_memory_store cairn_maintenance
  PCH grpc)

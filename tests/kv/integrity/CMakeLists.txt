cairn_test(kv_integrity_test
  SOURCES digest_court_test.cc scrub_test.cc state_comparison_test.cc withdrawal_test.cc
  DEPS cairn_memory_store cairn_integrity
  PCH grpc)

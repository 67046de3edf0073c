cairn_test(jepsen_run_test
  SOURCES fault_deck_test.cc throughput_test.cc log_monitor_test.cc server_sizes_test.cc
  DEPS cairn_jepsen_run
  PCH grpc)

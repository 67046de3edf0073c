cairn_test(cairnd_test
  SOURCES data_directory_test.cc disk_watch_test.cc finding_file_test.cc flags_test.cc log_test.cc news_test.cc publisher_test.cc restored_directory_test.cc sealed_file_test.cc seen_peers_test.cc
          settings_test.cc stop_signal_test.cc test_clock_test.cc withdrawal_test.cc
  DEPS cairn_node_config cairn_node_restore cairn_apply cairn_replica cairn_sim_disk nlohmann_json::nlohmann_json
  PCH grpc)

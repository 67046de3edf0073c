cairn_test(kv_node_test
  SOURCES ../space/disk_watch_test.cc ../telemetry/log/limited_warning_test.cc ../telemetry/log/log_test.cc ../telemetry/log/news_test.cc ../membership/publisher_test.cc resources/resources_test.cc ../integrity/withdrawal_test.cc
  DEPS cairn_node_duties cairn_apply cairn_replica nlohmann_json::nlohmann_json
  PCH grpc)
cairn_fuzzer(cgroup_fuzzer SOURCES resources/cgroup_fuzzer.cc ${CMAKE_SOURCE_DIR}/kv/node/resources/cgroup.cc DEPS cairn_base PCH grpc)

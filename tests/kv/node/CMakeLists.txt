cairn_test(kv_node_test SOURCES node_options_test.cc resources/resources_test.cc DEPS cairn_node PCH grpc)
cairn_fuzzer(cgroup_fuzzer SOURCES resources/cgroup_fuzzer.cc ${CMAKE_SOURCE_DIR}/kv/node/resources/cgroup.cc DEPS cairn_base PCH grpc)

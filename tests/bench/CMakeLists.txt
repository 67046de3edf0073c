# For servers.py. Nothing else needs libfuse.
find_library(CAIRN_FUSE fuse3)
if(CAIRN_FUSE)
  cairn_binary(network_disk SOURCES network_disk.cc DEPS cairn_base absl::strings ${CAIRN_FUSE})
endif()

# ./dev bench --operations
cairn_binary(client_caller SOURCES client_caller.cc DEPS cairn_client PCH grpc)

# ./dev bench --micro
cairn_binary(cairn_micro_bench
  SOURCES micro/core_step.cc micro/log_append.cc micro/main.cc micro/measured.cc micro/peer_codec.cc micro/state_machine.cc
          micro/watch_fanout.cc
          ${CMAKE_SOURCE_DIR}/tests/kv/watch/fake_store.cc ${CMAKE_SOURCE_DIR}/tests/raft/transport/random_frame.cc
  DEPS cairn_apply cairn_core cairn_log cairn_transport benchmark::benchmark
  PCH grpc)

cairn_script_tests(bench)

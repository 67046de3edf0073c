cairn_bench(watch_fanout_bench
  SOURCES watch_fanout_bench.cc ${CMAKE_SOURCE_DIR}/tests/kv/watch/fake_store.cc
  DEPS cairn_apply cairn_kv_model cairn_proto_etcd
  PCH grpc)
cairn_bench(log_append_bench SOURCES log_append_bench.cc DEPS cairn_log)
cairn_bench(transport_codec_bench
  SOURCES transport_codec_bench.cc ${CMAKE_SOURCE_DIR}/tests/raft/transport/random_frame.cc
  DEPS cairn_transport
  PCH grpc)
# Loads that a Python client could not make; the scripts of the same folder start them.
cairn_binary(lease_grants SOURCES lease_grants.cc DEPS cairn_bench_parts PCH grpc)
cairn_binary(open_store SOURCES open_store.cc DEPS cairn_apply cairn_store PCH grpc)

# ./dev bench --micro
cairn_binary(cairn_micro_bench
  SOURCES micro/core_step.cc micro/log_append.cc micro/main.cc micro/measured.cc micro/peer_codec.cc micro/state_machine.cc
          micro/watch_fanout.cc
          ${CMAKE_SOURCE_DIR}/tests/kv/watch/fake_store.cc ${CMAKE_SOURCE_DIR}/tests/raft/transport/random_frame.cc
  DEPS cairn_apply cairn_core cairn_log cairn_transport benchmark::benchmark
  PCH grpc)

add_test(NAME bench.publish COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/publish_test.py)
set_tests_properties(bench.publish PROPERTIES TIMEOUT 30 LABELS tidy)

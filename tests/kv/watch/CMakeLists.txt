cairn_test(kv_watch_test
  SOURCES fake_store.cc range_index_test.cc test_client.cc watch_cancel_test.cc watch_create_test.cc
          watch_events_test.cc watch_large_test.cc watch_model_test.cc watch_progress_test.cc watch_slow_test.cc
          watch_threads_test.cc
  DEPS cairn_apply cairn_kv_model cairn_proto_etcd cairn_proto_server
  PCH grpc)

cairn_test(kv_takeover_test
  SOURCES follow_commands_test.cc load_keys_test.cc  watch_events_test.cc write_origins_test.cc
  DEPS cairn_takeover cairn_memory_store
  PCH grpc)

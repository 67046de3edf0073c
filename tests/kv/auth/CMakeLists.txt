cairn_test(kv_auth_test
  SOURCES change_test.cc leased_keys_test.cc password_queue_test.cc password_test.cc replication_test.cc rights_test.cc
          tokens_test.cc
  DEPS cairn_memory_store cairn_apply cairn_store
  PCH grpc)

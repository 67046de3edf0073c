cairn_test(kv_lease_test
  SOURCES expiry_test.cc lease_table_test.cc lessor_test.cc promises_test.cc
  DEPS cairn_store
  PCH grpc)

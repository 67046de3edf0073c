cairn_test(kv_membership_test
  SOURCES empty_founder_test.cc member_changes_test.cc peer_caller_test.cc plan_test.cc publisher_test.cc
  DEPS cairn_maintenance cairn_proto_test_stubs
  PCH grpc)
cairn_test(kv_managed_test SOURCES join_credentials_test.cc DEPS cairn_maintenance PCH grpc)

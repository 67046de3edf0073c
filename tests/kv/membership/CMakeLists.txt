cairn_test(kv_membership_test
  SOURCES plan_test.cc publisher_test.cc
  DEPS cairn_membership
  PCH grpc)

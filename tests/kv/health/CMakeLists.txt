cairn_test(kv_health_test SOURCES health_policy_test.cc DEPS cairn_health PCH grpc)

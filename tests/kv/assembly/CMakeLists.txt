cairn_test(kv_assembly_test SOURCES features_test.cc phase_test.cc ports_test.cc DEPS cairn_assembly cairn_raw_client PCH grpc)

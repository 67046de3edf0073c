# The protocol is tested in tests/sim/repair_test.cc.
cairn_test(kv_repair_test SOURCES repair_procedure_test.cc DEPS cairn_repair PCH grpc)

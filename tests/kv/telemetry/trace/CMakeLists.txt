cairn_test(kv_trace_test SOURCES tracer_test.cc DEPS cairn_trace PCH grpc)
cairn_fuzzer(traceparent_fuzzer SOURCES traceparent_fuzzer.cc DEPS cairn_traceparent PCH grpc)

cairn_test(kv_diagnosis_test SOURCES ../feature/diagnosis/checks/history_test.cc ../feature/diagnosis/checks/rules_test.cc usage/usage_test.cc DEPS cairn_diagnosis PCH grpc)
cairn_test(kv_trace_test
  SOURCES log/event_logger_test.cc log/log_test.cc
          trace/tracer_test.cc
  DEPS cairn_telemetry cairn_json
  PCH grpc)
cairn_fuzzer(traceparent_fuzzer SOURCES trace/traceparent_fuzzer.cc DEPS cairn_telemetry PCH grpc)

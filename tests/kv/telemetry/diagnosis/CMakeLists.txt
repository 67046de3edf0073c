cairn_test(kv_diagnosis_test
  SOURCES history_test.cc rules_test.cc
  DEPS cairn_diagnosis
  PCH grpc)

cairn_test(kv_limits_test
  SOURCES shared_limit_test.cc
  DEPS cairn_kv_model)

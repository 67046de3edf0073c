cairn_test(kv_tls_test
  SOURCES source_test.cc
  DEPS cairn_tls)

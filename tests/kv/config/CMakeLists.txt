cairn_test(kv_config_test
  SOURCES flags_test.cc settings_test.cc tls_settings_test.cc
  DEPS cairn_datadir)

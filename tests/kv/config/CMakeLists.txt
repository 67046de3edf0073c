cairn_test(kv_config_test
  SOURCES config_file_test.cc flags_test.cc ignored_settings_test.cc make_settings_test.cc pod_manifest_test.cc security_settings_test.cc urls_test.cc
  DEPS cairn_maintenance
  PCH grpc)
cairn_fuzzer(config_file_fuzzer SOURCES config_file_fuzzer.cc DEPS cairn_config PCH grpc)
cairn_fuzzer(pod_manifest_fuzzer SOURCES pod_manifest_fuzzer.cc DEPS cairn_config PCH grpc)
cairn_fuzzer(srv_records_fuzzer SOURCES srv_records_fuzzer.cc DEPS cairn_config PCH grpc)

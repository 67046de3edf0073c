pkg_check_modules(yaml_cpp REQUIRED IMPORTED_TARGET GLOBAL yaml-cpp)
cairn_library(cairn_config
  SOURCES auth_settings.cc byte_size.cc config_file.cc connection_settings.cc flag_syntax.cc flag_table.cc flags.cc log_settings.cc
          follow_settings.cc make_settings.cc tls_settings.cc trace_settings.cc urls.cc yaml_document.cc
          discovery.cc etcd_defaults.cc feature_gates.cc founding_settings.cc object_url.cc pod_manifest.cc settings_text.cc srv_records.cc
  DEPS cairn_kv_model absl::strings PkgConfig::yaml_cpp resolv)

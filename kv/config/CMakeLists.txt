pkg_check_modules(yaml_cpp REQUIRED IMPORTED_TARGET GLOBAL yaml-cpp)
cairn_library(cairn_config
  SOURCES bootstrap_settings.cc config_file.cc flag_syntax.cc flag_table.cc flags.cc ignored_settings.cc make_settings.cc
          pod_manifest.cc program_name.cc security_settings.cc settings_text.cc srv_records.cc stray_text.cc telemetry_settings.cc
          urls.cc yaml_document.cc
  DEPS cairn_kv_model absl::strings PkgConfig::yaml_cpp resolv)

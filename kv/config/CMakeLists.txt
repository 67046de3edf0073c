cairn_library(cairn_config
  SOURCES auth_settings.cc flag_table.cc flags.cc settings.cc tls_settings.cc urls.cc
  DEPS cairn_kv_model absl::strings)

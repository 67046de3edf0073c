pkg_check_modules(systemd REQUIRED IMPORTED_TARGET GLOBAL libsystemd)
cairn_library(cairn_logging
  SOURCES limited_warning.cc log.cc event_logger.cc
  DEPS cairn_config cairn_kv_model cairn_replica absl::synchronization spdlog::spdlog PkgConfig::systemd)

# Separate, because cairnctl links it.
cairn_library(cairn_preflight
  SOURCES preflight/preflight.cc
  DEPS cairn_api_http cairn_archive cairn_backup cairn_maintenance cairn_store cairn_telemetry
  PCH grpc)

cairn_library(cairn_assembly
  SOURCES await_admission.cc features.cc found_from_backup.cc phase.cc
  DEPS cairn_features cairn_preflight cairn_takeover
  PCH grpc)

# Separate, because cairnctl links it.
cairn_library(cairn_preflight
  SOURCES resources/cgroup.cc resources/resources.cc resources/run_queue.cc
          ../assembly/preflight/preflight.cc
  DEPS cairn_api_http cairn_archive cairn_backup cairn_maintenance cairn_store cairn_telemetry
  PCH grpc)

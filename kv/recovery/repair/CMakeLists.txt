cairn_library(cairn_repair_runtime
  SOURCES majority_monitor.cc offline_probes.cc offline_repair.cc peer_client.cc repair_server.cc report.cc
  DEPS cairn_repair cairn_api cairn_member_lifecycle
  PCH grpc)

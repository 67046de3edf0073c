cairn_library(cairn_integrity
  SOURCES scrub.cc scrubbed_log.cc state_comparison.cc quarantine.cc
  DEPS cairn_apply cairn_datadir cairn_logging cairn_replica cairn_proto_command cairn_proto_etcd absl::synchronization absl::time
  PCH grpc)

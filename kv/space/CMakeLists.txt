cairn_library(cairn_space
  SOURCES auto_compaction.cc compaction_schedule.cc disk_reporter.cc disk_monitor.cc backend_quota.cc
  DEPS cairn_apply cairn_kv_model cairn_replica cairn_proto_command cairn_proto_etcd absl::synchronization
  PCH grpc)

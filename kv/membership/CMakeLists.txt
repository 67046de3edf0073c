cairn_library(cairn_membership
  SOURCES member_changes.cc peer_channel.cc plan.cc version_check.cc
  DEPS cairn_kv_model cairn_replica cairn_transport cairn_proto_command cairn_proto_member_changes
       absl::any_invocable absl::synchronization absl::time
  PCH grpc)

cairn_library(cairn_lease
  SOURCES expiry.cc expiry_order.cc lease_table.cc session_table.cc
  DEPS cairn_kv_model cairn_replica cairn_proto_command absl::any_invocable absl::btree absl::flat_hash_map
       absl::synchronization
  PCH grpc)

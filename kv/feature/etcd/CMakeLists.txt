cairn_library(cairn_compare
  SOURCES compare/choice.cc compare/comparison.cc compare/members.cc compare/rows.cc
  DEPS cairn_store cairn_client cairn_kv_model
  PCH grpc)

cairn_library(cairn_takeover
  SOURCES takeover/auth_mirror.cc takeover/change_feed.cc takeover/cutover.cc takeover/fence.cc takeover/forwarded_calls.cc
          takeover/forwarder.cc takeover/lease_mirror.cc takeover/local_cluster.cc takeover/member_check.cc takeover/source.cc
          takeover/source_snapshot.cc takeover/source_watch.cc takeover/takeover.cc takeover/renewal_check.cc
          takeover/write_origins.cc takeover/member_phase.cc takeover/migration_service.cc takeover/part.cc
  DEPS cairn_features cairn_client cairn_compare cairn_telemetry cairn_backup cairn_proto_admin
  PCH grpc)

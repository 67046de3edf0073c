# Reads and writes etcd's files, and links no server.
cairn_library(cairn_etcd_format
  SOURCES format/bolt.cc format/etcd_auth.cc format/etcd_schema.cc format/etcd_snapshot.cc format/etcd_source.cc
          format/etcd_wal.cc format/export_backup.cc format/export_store.cc format/import_store.cc format/restore_file.cc
          swap/agreement.cc swap/compared_data.cc swap/comparison.cc swap/etcd_log.cc swap/etcd_members.cc swap/etcd_release.cc
          swap/layout.cc swap/replay.cc
  DEPS cairn_apply cairn_backup cairn_maintenance cairn_proto_admin cairn_proto_server cairn_store cairn_telemetry absl::strings
       cairn_json
  PCH grpc)

cairn_library(cairn_compare
  SOURCES compare/choice.cc compare/comparison.cc compare/members.cc compare/rows.cc
  DEPS cairn_store cairn_client cairn_kv_model
  PCH grpc)

cairn_library(cairn_takeover
  SOURCES takeover/auth_mirror.cc takeover/change_feed.cc takeover/cutover.cc takeover/fence.cc takeover/forwarded_calls.cc
          takeover/forwarder.cc takeover/lease_mirror.cc takeover/local_cluster.cc takeover/member_check.cc takeover/source.cc
          takeover/source_snapshot.cc takeover/source_watch.cc takeover/takeover.cc
  DEPS cairn_api cairn_client cairn_compare cairn_telemetry cairn_etcd_format cairn_proto_admin
  PCH grpc)

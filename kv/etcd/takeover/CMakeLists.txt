cairn_library(cairn_takeover
  SOURCES auth_mirror.cc change_batcher.cc change_feed.cc cutover.cc fence.cc forwarded_calls.cc forwarder.cc forwarding_group.cc
          lease_mirror.cc local_cluster.cc member_check.cc migration_calls.cc snapshot_keys.cc source.cc source_auth.cc source_leases.cc
          fence_timeout.cc source_connection.cc source_snapshot.cc source_watch.cc takeover.cc
  DEPS cairn_api cairn_client cairn_compare cairn_logging cairn_etcd_format cairn_proto_follow
  PCH client)

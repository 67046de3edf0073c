cairn_library(cairn_api_services
  SOURCES auth_changes.cc auth_login.cc auth_reads.cc cluster_service.cc
          concurrency/election_service.cc concurrency/key_watch.cc concurrency/lock_service.cc
          concurrency/observe_stream.cc concurrency/queue_call.cc concurrency/queue_key.cc diagnostics.cc
          dispatch.cc downgrade.cc health_service.cc history_service.cc kv_service.cc streams/lease_keep_alive.cc lease_service.cc
          maintenance_service.cc member_details.cc migration_service.cc internal_request.cc streams/range_stream.cc response_space.cc
          results.cc streams/session_pipeline.cc session_service.cc streams/snapshot_stream.cc space_check.cc streams/watch_service.cc
          raise_version.cc sizes/near_misses.cc sizes/prefix_sizes.cc sizes/prefix_quota_precheck.cc sizes/prefix_quotas.cc sizes/size_scan.cc
  DEPS cairn_api_rpc cairn_logging cairn_membership cairn_diagnosis cairn_proto_follow cairn_proto_health cairn_proto_history cairn_proto_session
  PCH grpc)

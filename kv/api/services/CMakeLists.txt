cairn_library(cairn_api_services
  SOURCES auth_changes.cc auth_login.cc auth_reads.cc
          cluster_service.cc dispatch.cc downgrade.cc concurrency/election_service.cc health_service.cc concurrency/key_watch.cc
          kv_service.cc lease_keep_alive.cc lease_service.cc concurrency/lock_service.cc maintenance_service.cc concurrency/observe_stream.cc
          own_request.cc ../peer/peer_services.cc concurrency/queue_call.cc concurrency/queue_key.cc range_stream.cc session_pipeline.cc session_service.cc
          response_space.cc snapshot_stream.cc space_check.cc watch_service.cc diagnostics.cc member_details.cc
  DEPS cairn_api_rpc cairn_backup cairn_membership cairn_diagnosis cairn_proto_health cairn_proto_session
  PCH grpc)

cairn_test(kv_api_test
  SOURCES acceptor_test.cc alarm_test.cc call_count_test.cc client_writes_test.cc cut_connections_test.cc database_test.cc election_service_test.cc fake_group.cc fake_hub.cc fake_store.cc first_bytes_test.cc fitness_test.cc gathered_requests_test.cc gateway_json_test.cc gateway_limits_test.cc gateway_stream_test.cc gateway_test.cc http_chunks_test.cc http_request_test.cc
          http_test.cc keepalive_test.cc kv_test.cc lease_keep_alive_test.cc lease_test.cc limits_test.cc lock_service_test.cc membership_test.cc methods_test.cc paced_mail_test.cc range_stream_test.cc raw_client.cc read_limits_test.cc services_test.cc session_pipeline_test.cc session_test.cc shutdown_test.cc snapshot_stream_test.cc space_check_test.cc
          watch_test.cc worker_test.cc wire_test.cc ../../raft/transport/recorder.cc
  DEPS cairn_api cairn_transport cairn_client cairn_cluster cairn_apply cairn_watch cairn_kv_model cairn_replica cairn_proto_etcd_stubs cairn_proto_health nlohmann_json::nlohmann_json
  PCH client)

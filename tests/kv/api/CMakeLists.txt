cairn_library(cairn_raw_client SOURCES raw_client.cc DEPS cairn_base ${CAIRN_NGHTTP2})
target_include_directories(cairn_raw_client SYSTEM PRIVATE ${CAIRN_NGHTTP2_INCLUDE})
add_subdirectory(port/net)
add_subdirectory(port/http)
add_subdirectory(port/http2)

cairn_test(kv_api_test
  SOURCES access/audit_log_test.cc admin/http_test.cc
          fake_group.cc fake_hub.cc fake_store.cc shutdown_test.cc
          gateway/gateway_json_stream_test.cc gateway/gateway_json_test.cc gateway/gateway_limits_test.cc
          gateway/gateway_stream_test.cc gateway/gateway_test.cc
          async/task_test.cc async/worker_test.cc
          backend/client_limits_test.cc backend/request_queue_test.cc backend/start_timeline_test.cc
          rpc/call_admission_test.cc rpc/completion_pacer_test.cc rpc/keepalive_test.cc rpc/limits_test.cc rpc/poller_test.cc
          rpc/read_limits_test.cc
          protocol/methods_test.cc protocol/wire_test.cc
          services/alarm_test.cc services/client_writes_test.cc services/database_test.cc services/kv_test.cc
          services/lease_test.cc services/membership_test.cc services/quarantine_test.cc services/services_test.cc
          services/disk_admission_test.cc services/session_test.cc services/space_check_test.cc
          services/concurrency/election_service_test.cc services/concurrency/lock_service_test.cc
          services/streams/lease_keep_alive_test.cc services/streams/range_stream_test.cc
          services/streams/session_pipeline_test.cc services/streams/snapshot_stream_test.cc services/streams/watch_test.cc
          ../../raft/transport/recorder.cc
          peer/offline_server_test.cc
  DEPS cairn_raw_client cairn_memory_store cairn_api cairn_backup cairn_transport cairn_client cairn_maintenance cairn_apply
       cairn_kv_model cairn_replica cairn_proto_etcd_stubs cairn_proto_test_stubs cairn_json
  PCH grpc)

add_library(cairn_grpc_client_tsan OBJECT EXCLUDE_FROM_ALL ../../sanitize/grpc_client_tsan.cc)
target_link_libraries(cairn_grpc_client_tsan PRIVATE cairn_flags gRPC::grpc++)
if(CAIRN_SANITIZE MATCHES "thread")
  target_link_libraries(kv_api_test PRIVATE cairn_grpc_client_tsan)
  target_link_libraries(api_tests PRIVATE cairn_grpc_client_tsan)
endif()

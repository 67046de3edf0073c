find_package(ZLIB REQUIRED)
# Separate, because cairnctl links it.
cairn_library(cairn_api_http
  SOURCES port/net/acceptor.cc port/net/batch_scheduling.cc port/net/event_loop.cc port/net/first_bytes.cc
          port/net/handshake_thread.cc port/net/socket.cc
          port/http/gzip.cc port/http/http_connection.cc port/http/http_connection_table.cc port/http/http_exchange.cc
          port/http/http_message.cc port/http/http_parser.cc port/http/http_server.cc port/http/http_server_options.cc
          port/http/websocket_connection.cc
  DEPS cairn_kv_model cairn_tls absl::any_invocable absl::strings absl::synchronization)
# Only this library includes its headers that include Boost.
target_link_libraries(cairn_api_http PRIVATE Boost::headers ZLIB::ZLIB)

# Always the shared library, so that an update of the system patches it.
find_path(CAIRN_NGHTTP2_INCLUDE nghttp2/nghttp2.h REQUIRED)
find_library(CAIRN_NGHTTP2 nghttp2 REQUIRED)
# Separate, because its fuzzers need no services.
cairn_library(cairn_api_http2
  SOURCES protocol/call_stream.cc protocol/errors.cc protocol/methods.cc protocol/peer_messages.cc protocol/wire.cc
          port/http2/buffer_pool.cc port/http2/flow_control.cc port/http2/frame_limits.cc
          port/http2/grpc_framing.cc
          port/http2/grpc_stream.cc port/http2/http2_connection.cc port/http2/http2_server.cc port/http2/http2_session.cc
          port/http2/http2_stream.cc port/http2/http_stream.cc port/http2/request_head.cc port/http2/stream_buffer.cc
          port/peer/peer_port_server.cc
  DEPS cairn_api_http cairn_kv_model cairn_replica cairn_store ${CAIRN_NGHTTP2} absl::hash gRPC::grpc++
  PCH grpc)
target_include_directories(cairn_api_http2 SYSTEM PUBLIC ${CAIRN_NGHTTP2_INCLUDE})

# Distributions have added these functions to older versions.
file(STRINGS ${CAIRN_NGHTTP2_INCLUDE}/nghttp2/nghttp2.h has_reset_limit REGEX "set_stream_reset_rate_limit")
if(has_reset_limit)
  target_compile_definitions(cairn_api_http2 PRIVATE CAIRN_NGHTTP2_LIMITS_RESETS)
endif()
file(STRINGS ${CAIRN_NGHTTP2_INCLUDE}/nghttp2/nghttp2.h has_glitch_limit REGEX "set_glitch_rate_limit")
if(has_glitch_limit)
  target_compile_definitions(cairn_api_http2 PRIVATE CAIRN_NGHTTP2_LIMITS_GLITCHES)
endif()

cairn_library(cairn_api
  SOURCES async/completion_queue.cc async/worker.cc
          access/access_control.cc access/audit_log.cc access/audited_keys.cc
          backend/backend.cc backend/client_limits.cc backend/leader_wait.cc backend/lease_renewals.cc backend/queue_index.cc
          backend/request_queue.cc backend/rpc_metrics.cc backend/start_gate.cc backend/start_timeline.cc
          rpc/call_admission.cc rpc/call_telemetry.cc rpc/completion_pacer.cc rpc/peer_call.cc rpc/poller.cc rpc/server_call.cc
          rpc/unary_call.cc
          services/auth_service.cc services/cluster_service.cc services/disk_admission.cc services/health_service.cc
          services/hidden_history.cc services/history_service.cc services/internal_request.cc services/kv_service.cc
          services/lease_service.cc services/maintenance_service.cc services/member_changes_service.cc services/results.cc
          services/session_service.cc services/write_path.cc
          services/concurrency/election_service.cc services/concurrency/key_watch.cc services/concurrency/lock_service.cc
          services/concurrency/queue_call.cc services/concurrency/queue_cleanup.cc services/concurrency/queue_key.cc
          services/streams/lease_keep_alive.cc services/streams/range_stream.cc services/streams/session_pipeline.cc
          services/streams/snapshot_stream.cc services/streams/watch_service.cc
          peer/offline_server.cc
          gateway/gateway.cc gateway/gateway_call.cc gateway/gateway_json.cc gateway/gateway_json_stream.cc
          admin/http_routes.cc admin/metric_families.cc admin/metrics_text.cc admin/process_stats.cc
          server.cc
  DEPS cairn_api_http cairn_api_http2 cairn_apply cairn_maintenance cairn_proto_admin cairn_proto_server
       cairn_proto_session cairn_replica cairn_store cairn_telemetry cairn_transport cairn_json
       prometheus-cpp::core
  PCH grpc)

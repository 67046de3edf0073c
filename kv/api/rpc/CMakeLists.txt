cairn_library(cairn_api_rpc
  SOURCES ../access/access_control.cc ../access/access_table.cc answer_gate.cc ../access/audit_log.cc call_tracing.cc grpc_internals.cc response_batch.cc
          backend.cc call_count.cc cq_server.cc errors.cc generic_call.cc hot_call.cc leader_wait.cc lease_renewals.cc
          mailbox.cc methods.cc poller.cc queue_index.cc request_queue.cc response_handoff.cc results.cc rpc_metrics.cc
          session_metadata.cc unary_call.cc wire.cc worker.cc
  DEPS cairn_api_net cairn_apply cairn_space cairn_replica cairn_transport cairn_login cairn_trace
       gRPC::grpc++ nlohmann_json::nlohmann_json
  PCH grpc)

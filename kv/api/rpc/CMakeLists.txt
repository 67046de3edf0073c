cairn_library(cairn_api_rpc
  SOURCES call_admission.cc call_telemetry.cc client_metadata.cc completion_pacer.cc cq_server.cc generic_call.cc grpc_internals.cc load_recorder.cc
          registered_call.cc poller.cc raft_submitter.cc response_batch.cc unary_call.cc
  DEPS absl::hash cairn_api_backend cairn_trace
  PCH grpc)

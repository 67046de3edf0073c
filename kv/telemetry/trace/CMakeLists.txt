cairn_library(cairn_traceparent SOURCES traceparent.cc DEPS cairn_base)
cairn_library(cairn_trace
  SOURCES batch_sender.cc otlp_exporter.cc peer_notifier.cc request.cc slow_log.cc span.cc span_pipeline.cc tracer.cc
  DEPS cairn_traceparent cairn_replica cairn_transport cairn_kv_model cairn_proto_diagnosis cairn_proto_trace cairn_checked_channel gRPC::grpc++
  PCH grpc)

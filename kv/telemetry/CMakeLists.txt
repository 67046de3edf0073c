pkg_check_modules(systemd REQUIRED IMPORTED_TARGET GLOBAL libsystemd)
cairn_library(cairn_telemetry
  SOURCES log/event_logger.cc log/log.cc log/queued_sink.cc
          usage/load_meter.cc usage/size_table.cc
          trace/request.cc trace/slow_log.cc trace/span.cc trace/span_pipeline.cc trace/tracer.cc
  DEPS cairn_base cairn_checked_channel cairn_config cairn_kv_model cairn_proto_admin cairn_proto_server cairn_replica
       cairn_transport absl::synchronization gRPC::grpc++ PkgConfig::systemd spdlog::spdlog
  PCH grpc)

cairn_library(cairn_transport
  SOURCES grpc/byte_stream.cc grpc/completion_loop.cc
          channel.cc codec.cc dialer.cc environment.cc exchange.cc framing.cc handshake.cc peer_link.cc peer_url.cc peers.cc
          pieces.cc send_queue.cc stats.cc stream_pacer.cc transport.cc wire_convert.cc
          snapshot/idle_timer.cc snapshot/snapshot_codec.cc snapshot/snapshot_receiver.cc snapshot/snapshot_sender.cc
  DEPS cairn_replica cairn_proto_server gRPC::grpc++
  PCH grpc)

cairn_library(cairn_grpc_log SOURCES grpc/grpc_log.cc DEPS gRPC::gpr PCH none)
if(gRPC_VERSION VERSION_GREATER_EQUAL 1.65)
  target_compile_definitions(cairn_grpc_log PRIVATE CAIRN_GRPC_LOGS_TO_ABSEIL)
  target_link_libraries(cairn_grpc_log PRIVATE absl::log_globals absl::log_initialize absl::log_sink_registry)
endif()

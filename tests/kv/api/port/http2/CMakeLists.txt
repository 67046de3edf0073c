cairn_test(kv_http2_test
  SOURCES held_handshakes_test.cc flow_control_test.cc frame_limits_test.cc grpc_framing_test.cc grpc_stream_test.cc
          http2_client.cc http2_connection_test.cc http2_property_test.cc http_stream_test.cc port_harness.cc stream_buffer_test.cc
  DEPS cairn_api_http2
  PCH grpc)

cairn_library(cairn_api_peer_port
  SOURCES peer_call.cc peer_loop.cc peer_port_server.cc
  DEPS cairn_api_http2
  PCH grpc)

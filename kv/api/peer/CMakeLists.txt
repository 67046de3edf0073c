cairn_library(cairn_api_peer
  SOURCES offline_server.cc peer_services.cc
  DEPS cairn_api_peer_port cairn_api_services
  PCH grpc)

cairn_library(cairn_api_peer
  SOURCES peer_services.cc
  DEPS cairn_api_services
  PCH grpc)

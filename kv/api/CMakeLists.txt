cairn_library(cairn_api
  SOURCES server.cc
  DEPS cairn_api_admin cairn_api_gateway cairn_api_peer
  PCH grpc)

cairn_library(cairn_api_net
  SOURCES acceptor.cc cut_connections.cc first_bytes.cc
  DEPS cairn_base absl::synchronization)

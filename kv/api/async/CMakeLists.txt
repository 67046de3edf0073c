cairn_library(cairn_api_async
  SOURCES mailbox.cc worker.cc
  DEPS cairn_api_net cairn_transport gRPC::grpc++
  PCH grpc)

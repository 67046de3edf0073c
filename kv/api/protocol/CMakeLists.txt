cairn_library(cairn_api_protocol
  SOURCES errors.cc methods.cc wire.cc
  DEPS cairn_kv_model cairn_replica gRPC::grpc++
  PCH grpc)

cairn_library(cairn_usage
  SOURCES heavy_hitters.cc key_prefix.cc load_meter.cc load_report.cc size_table.cc
  DEPS cairn_base cairn_proto_usage absl::synchronization
  PCH grpc)

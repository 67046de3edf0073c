cairn_library(cairn_diagnosis
  SOURCES history.cc local_commands.cc reports.cc rules.cc
  DEPS cairn_base cairn_proto_diagnosis absl::time
  PCH grpc)

cairn_library(cairn_torture_parts
  SOURCES check.cc report.cc run.cc run_flags.cc verbs.cc
  DEPS cairn_jepsen_checker cairn_jepsen_history cairn_jepsen_report cairn_jepsen_run cairn_kv_model cairn_version
       CLI11::CLI11
  PCH grpc)
cairn_binary(cairn-torture SOURCES main.cc DEPS cairn_torture_parts PCH grpc)

cairn_library(cairn_diagnosis
  SOURCES archive_checks.cc certificate_probe.cc commands.cc connectivity_checks.cc lineage_checks.cc finding.cc history.cc reports.cc rules.cc space_checks.cc
          membership_checks.cc placement_checks.cc prefix_quota_checks.cc progress_checks.cc storage_checks.cc takeover_checks.cc tls_checks.cc usage_checks.cc
  DEPS cairn_base cairn_kv_model cairn_proto_diagnosis cairn_tls cairn_usage absl::time
  PCH grpc)

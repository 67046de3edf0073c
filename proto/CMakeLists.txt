# Without NDEBUG, each name that is not UTF-8 is logged as an error.
set_source_files_properties(${PROJECT_BINARY_DIR}/generated/etcd/auth_rpc.pb.cc PROPERTIES
  COMPILE_DEFINITIONS NDEBUG SKIP_PRECOMPILE_HEADERS ON)

cairn_proto_library(cairn_proto_etcd MESSAGES etcd/kv.proto etcd/auth.proto etcd/rpc.proto etcd/v3lock.proto etcd/v3election.proto
  etcd/header.proto etcd/auth_rpc.proto)
# Apart, since they take longer to compile than the messages, and the store and what is around it call nobody.
cairn_proto_library(cairn_proto_etcd_stubs STUBS etcd/rpc.proto etcd/v3lock.proto etcd/v3election.proto DEPS cairn_proto_etcd)
cairn_proto_library(cairn_proto_health MESSAGES health/health.proto)
cairn_proto_library(cairn_proto_members MESSAGES cairn/members.proto STUBS cairn/members.proto DEPS cairn_proto_etcd)
cairn_proto_library(cairn_proto_session MESSAGES cairn/session.proto STUBS cairn/session.proto DEPS cairn_proto_etcd)
cairn_proto_library(cairn_proto_member_changes MESSAGES cairn/member_changes.proto DEPS cairn_proto_members)
cairn_proto_library(cairn_proto_usage MESSAGES cairn/usage.proto DEPS cairn_proto_etcd)
cairn_proto_library(cairn_proto_diagnosis MESSAGES cairn/diagnosis.proto DEPS cairn_proto_members cairn_proto_usage)
cairn_proto_library(cairn_proto_history MESSAGES cairn/history.proto DEPS cairn_proto_etcd)
cairn_proto_library(cairn_proto_follow MESSAGES cairn/follow.proto DEPS cairn_proto_etcd)
cairn_proto_library(cairn_proto_ctl MESSAGES cairn/ctl.proto DEPS cairn_proto_etcd)
cairn_proto_library(cairn_proto_command MESSAGES cairn/command.proto)
cairn_proto_library(cairn_proto_quota_state MESSAGES cairn/quota_state.proto)
cairn_proto_library(cairn_proto_auth_state MESSAGES cairn/auth_state.proto DEPS cairn_proto_etcd)
cairn_proto_library(cairn_proto_archive MESSAGES cairn/archive.proto)
cairn_proto_library(cairn_proto_backup MESSAGES cairn/backup.proto)
cairn_proto_library(cairn_proto_etcd_wal MESSAGES cairn/etcd_wal.proto)
cairn_proto_library(cairn_proto_raft MESSAGES cairn/raft_wire.proto cairn/snapshot.proto)
cairn_proto_library(cairn_proto_repair MESSAGES cairn/conversion.proto cairn/repair.proto DEPS cairn_proto_raft)
cairn_proto_library(cairn_proto_survey MESSAGES cairn/enrollment.proto cairn/member_health.proto cairn/peer_report.proto cairn/survey.proto
  DEPS cairn_proto_raft)
cairn_proto_library(cairn_proto_trace MESSAGES cairn/traced_entries.proto otlp/trace.proto)
cairn_proto_library(cairn_proto_pprof MESSAGES pprof/profile.proto)
cairn_proto_library(cairn_proto_health_stubs STUBS health/health.proto DEPS cairn_proto_health)
cairn_proto_library(cairn_proto_admin_stubs
  STUBS cairn/diagnosis.proto cairn/enrollment.proto cairn/follow.proto cairn/history.proto cairn/member_changes.proto cairn/repair.proto cairn/usage.proto
  DEPS cairn_proto_diagnosis cairn_proto_follow cairn_proto_history cairn_proto_member_changes cairn_proto_repair cairn_proto_survey)

# Without NDEBUG, each name that is not UTF-8 is logged as an error.
set_source_files_properties(${PROJECT_BINARY_DIR}/generated/etcd/auth_rpc.pb.cc PROPERTIES
  COMPILE_DEFINITIONS NDEBUG SKIP_PRECOMPILE_HEADERS ON)

# Installed with the C++ client.
cairn_proto_library(cairn_proto_etcd MESSAGES etcd/kv.proto etcd/auth.proto etcd/rpc.proto etcd/v3lock.proto etcd/v3election.proto
  etcd/header.proto etcd/auth_rpc.proto)
# Apart, since they take longer to compile than the messages, and the store and what is around it call nobody.
cairn_proto_library(cairn_proto_etcd_stubs STUBS etcd/rpc.proto etcd/v3lock.proto etcd/v3election.proto DEPS cairn_proto_etcd)
cairn_proto_library(cairn_proto_members MESSAGES cairn/members.proto STUBS cairn/members.proto DEPS cairn_proto_etcd)
cairn_proto_library(cairn_proto_session MESSAGES cairn/session.proto STUBS cairn/session.proto DEPS cairn_proto_etcd)

# Messages that requests or bulk data pass through.
cairn_proto_library(cairn_proto_server
  MESSAGES cairn/archive.proto cairn/auth_state.proto cairn/backup.proto cairn/command.proto cairn/etcd_wal.proto cairn/history.proto
           cairn/quota_state.proto cairn/raft_wire.proto cairn/snapshot.proto cairn/traced_entries.proto
           otlp/trace.proto
  DEPS cairn_proto_etcd)
cairn_proto_library(cairn_proto_admin
  MESSAGES cairn/conversion.proto cairn/diagnosis.proto cairn/enrollment.proto cairn/follow.proto cairn/member_changes.proto
           cairn/member_health.proto cairn/peer_report.proto cairn/repair.proto cairn/survey.proto cairn/tokens.proto
           cairn/usage.proto health/health.proto pprof/profile.proto
  DEPS cairn_proto_members cairn_proto_server)

# cairnd serves and calls these services without stubs.
cairn_proto_library(cairn_proto_ctl MESSAGES cairn/ctl.proto
  STUBS cairn/diagnosis.proto cairn/follow.proto cairn/history.proto cairn/usage.proto
  DEPS cairn_proto_admin)
cairn_proto_library(cairn_proto_supervisor MESSAGES cairn/supervisor.proto)
cairn_proto_library(cairn_proto_test_stubs STUBS cairn/member_changes.proto health/health.proto DEPS cairn_proto_admin)

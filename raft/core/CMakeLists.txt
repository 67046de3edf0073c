cairn_library(cairn_core
  SOURCES core.cc core_state.cc election.cc follower.cc install.cc invariants.cc leader.cc log_view.cc member_config.cc
          membership.cc message.cc progress.cc quorum.cc read_queue.cc reads.cc replication.cc transfer.cc write_tracker.cc
  DEPS cairn_base absl::status absl::statusor absl::inlined_vector absl::function_ref)

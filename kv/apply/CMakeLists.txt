cairn_library(cairn_apply
  SOURCES alarm.cc dispatch.cc auth.cc authorize.cc cluster_version.cc command_key.cc command_keys.cc command_table.cc compact.cc database.cc declare_size.cc delete_range.cc integrity.cc
          divergence_detector.cc follow_state.cc lease.cc lease_keys.cc membership.cc publish_member.cc put.cc result.cc session.cc
          prefix_quota.cc source.cc space_cost.cc state_machine.cc txn.cc update_member.cc validate.cc
  DEPS cairn_store
  PCH grpc)

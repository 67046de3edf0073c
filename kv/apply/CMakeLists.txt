cairn_library(cairn_apply
  SOURCES alarm.cc apply_any.cc command_key.cc command_lane.cc compact.cc database.cc delete_range.cc integrity.cc key_intervals.cc lease.cc lease_keys.cc membership.cc publish_member.cc put.cc result.cc session.cc
          space_cost.cc state_machine.cc txn.cc update_member.cc validate.cc
  DEPS cairn_store cairn_court
  PCH grpc)

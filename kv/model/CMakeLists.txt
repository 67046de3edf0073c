cairn_library(cairn_kv_model
  SOURCES alarm.cc command.cc errors.cc key_intervals.cc key_value.cc member.cc message_writer.cc prefix_quota.cc range.cc session_command.cc
          moment.cc stamp.cc text.cc user_command.cc wire.cc
  DEPS cairn_base absl::inlined_vector absl::time)

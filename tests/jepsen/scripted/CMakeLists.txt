cairn_binary(scripted_torture
  SOURCES broken_host.cc commands.cc copies.cc join_attempts.cc lost_volume.cc main.cc mounts.cc moved_member.cc
          operator_fault.cc outsider.cc resize.cc
  DEPS cairn_torture_parts
  PCH grpc)

cairn_library(cairn_archive
  SOURCES archive_reader.cc archiver.cc base_backup.cc catalog.cc change_counter.cc change_source.cc cleanup.cc clock_periods.cc
          find_target.cc find_time.cc format.cc inventory.cc lost_manifests.cc restore.cc restore_member.cc retention.cc rows.cc
          segment_reader.cc target.cc uploader.cc verify.cc
  DEPS cairn_backup cairn_objects cairn_proto_archive absl::cleanup
  PCH grpc)

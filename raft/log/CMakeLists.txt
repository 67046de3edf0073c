cairn_library(cairn_log
  SOURCES disk.cc format.cc full_disk.cc metadata.cc posix_disk.cc rebuild.cc records.cc recovery.cc reserve_file.cc
          segment.cc segmented_log.cc spare_pool.cc
  DEPS cairn_base)

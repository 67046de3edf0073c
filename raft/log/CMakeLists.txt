cairn_library(cairn_log
  SOURCES disk.cc format.cc term_map.cc metadata.cc posix_disk.cc rebuild.cc record_reader.cc record_writer.cc recovery.cc
          segment.cc segmented_log.cc spare_pool.cc
  DEPS cairn_base)

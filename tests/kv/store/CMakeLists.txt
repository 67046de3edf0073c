# For tests and the simulator; no part of a released program.
cairn_library(cairn_memory_store SOURCES memory/memory_store_directory.cc memory/memory_kv.cc DEPS cairn_store PCH grpc)

cairn_test(kv_store_test
  SOURCES crc32c_test.cc generation_test.cc live_records_test.cc ordered_kv_test.cc record_arena_test.cc record_cache_test.cc
          store_test.cc worker_test.cc writer_test.cc
          compaction/plan_test.cc compaction/table_merges_test.cc ../../raft/core/trace_file.cc
          directory/disk_store_directory_test.cc directory/image_manifest_test.cc directory/incoming_files_test.cc
          schema/lease_rows_test.cc schema/schema_test.cc schema/session_rows_test.cc
          schema/stored_responses_test.cc
          index/index_writer_test.cc index/key_table_test.cc
          memory/memory_kv_test.cc
          range/scratch_file_test.cc range/sorted_runs_test.cc range/sparse_ranges_test.cc
          rocksdb/atomic_flush_test.cc rocksdb/compaction_backlog_test.cc rocksdb/rocks_bulk_write_test.cc
          rocksdb/paced_writes_test.cc rocksdb/rocks_kv_test.cc rocksdb/rocks_log_test.cc rocksdb/rocks_options_test.cc
          rocksdb/table_pacer_test.cc
          response/spill_files_test.cc
  DEPS cairn_memory_store
  PCH grpc)

add_subdirectory(stress)

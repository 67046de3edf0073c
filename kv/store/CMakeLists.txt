# Without RocksDB, for kv/watch.
cairn_library(cairn_response_memory
  SOURCES response/response_memory.cc range/scratch_file.cc response/spill_files.cc
  DEPS cairn_kv_model absl::synchronization)

cairn_library(cairn_store
  SOURCES schema/alarms_codec.cc attached_keys.cc schema/auth_rows.cc compare.cc count/count_keys.cc
          compaction/compactor.cc compaction/index_scan.cc compaction/live_records.cc compaction/reclaimer.cc compaction/row_removal.cc
          count/key_change_log.cc count/rank_cache.cc count/rank_table.cc count/refine_ranks.cc count/stored_ranks.cc
          digest.cc directory/disk_store_directory.cc
          schema/follow_rows.cc schema/format_upgrade.cc generation.cc history.cc index/index_writer.cc index/key_index.cc index/key_table.cc
          schema/lease_rows.cc schema/members_codec.cc range/range_response.cc range/range_cursor.cc range/range_iterator.cc
          range/range_query.cc range/sorted_runs.cc record_cache.cc record_readahead.cc rocksdb/rocks_bulk_write.cc
          rocksdb/compaction_backlog.cc rocksdb/rocks_kv.cc rocksdb/rocks_log.cc rocksdb/rocks_options.cc
          rocksdb/atomic_flush.cc rocksdb/background_errors.cc rocksdb/rocks_directory.cc rocksdb/rocks_tables.cc rocksdb/rocks_status.cc
          schema/schema.cc schema/session_rows.cc directory/incoming_files.cc directory/snapshot_transfer.cc store.cc directory/store_check.cc
          directory/store_directory.cc store_reader.cc schema/stored_responses.cc tiny_sizes.cc view.cc worker.cc writer.cc
          schema/version_rows.cc
          stamps/read_stamps.cc stamps/resolve_time.cc stamps/stamp_clock.cc stamps/stamp_rows.cc
          prefix_quota/quota_ledger.cc prefix_quota/quota_rows.cc prefix_quota/recount.cc
  DEPS cairn_response_memory cairn_auth cairn_lease cairn_core cairn_proto_etcd cairn_proto_command cairn_proto_quota_state ${CAIRN_ROCKSDB}
       absl::btree absl::synchronization
  PCH grpc)

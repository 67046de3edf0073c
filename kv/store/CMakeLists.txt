cairn_library(cairn_store
  SOURCES alarms_codec.cc attached_keys.cc compactor.cc compare.cc crc32c.cc digest.cc disk_home.cc files.cc format_upgrade.cc generation.cc history.cc incoming_files.cc index_writer.cc key_index.cc key_table.cc
          lease_rows.cc members_codec.cc memory_home.cc memory_kv.cc range_answer.cc range_cursor.cc range_iterator.cc range_query.cc record_cache.cc rocks_bulk_write.cc rocks_debt.cc rocks_deletions.cc rocks_kv.cc rocks_log.cc rocks_options.cc schema.cc scratch_file.cc session_rows.cc
          snapshot_transfer.cc sorted_runs.cc store.cc store_check.cc store_home.cc store_reader.cc stored_answers.cc view.cc worker.cc writer.cc
  DEPS cairn_kv_model cairn_lease cairn_core cairn_proto_etcd cairn_proto_command ${CAIRN_ROCKSDB} absl::synchronization
  PCH grpc)

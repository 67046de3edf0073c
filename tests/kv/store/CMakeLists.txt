cairn_test(kv_store_test
  SOURCES crc32c_test.cc disk_home_test.cc flush_gate_test.cc format_upgrade_test.cc generation_test.cc image_manifest_test.cc incoming_files_test.cc index_writer_test.cc
          key_table_test.cc lease_rows_test.cc memory_kv_test.cc
          ordered_kv_test.cc record_cache_test.cc rocks_bulk_write_test.cc rocks_debt_test.cc rocks_deletions_test.cc rocks_kv_test.cc rocks_log_test.cc
          rocks_options_test.cc schema_test.cc scratch_file_test.cc session_rows_test.cc sorted_runs_test.cc store_check_test.cc store_test.cc stored_answers_test.cc
          worker_test.cc writer_test.cc
  DEPS cairn_store
  PCH grpc)
cairn_reads_source_tree(schema_test.cc)

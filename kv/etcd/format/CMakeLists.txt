cairn_library(cairn_etcd_format
  SOURCES bolt_reader.cc bolt_writer.cc dropped_prefix_quotas.cc etcd_auth.cc etcd_schema.cc etcd_snapshot.cc etcd_source.cc etcd_wal.cc
          export_backup.cc export_store.cc export_stream.cc import_index.cc import_store.cc restore_file.cc
  DEPS cairn_backup cairn_proto_etcd_wal absl::strings
  PCH grpc)

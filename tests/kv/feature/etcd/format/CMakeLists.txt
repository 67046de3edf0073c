cairn_test(kv_etcd_format_test
  SOURCES etcd_snapshot_test.cc etcd_wal_test.cc import_store_test.cc
  DEPS cairn_apply cairn_backup
  PCH grpc)
cairn_binary(make_etcd_snapshot SOURCES make_etcd_snapshot.cc DEPS cairn_backup PCH grpc)

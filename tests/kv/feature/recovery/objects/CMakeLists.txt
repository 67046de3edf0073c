cairn_test(kv_objects_test
  SOURCES directory_store_test.cc encrypted_store_test.cc read_ahead_test.cc
          s3/aws_config_test.cc
  DEPS cairn_archive
  PCH grpc)
cairn_binary(objects_shell SOURCES objects_shell.cc DEPS cairn_archive cairn_json PCH grpc)

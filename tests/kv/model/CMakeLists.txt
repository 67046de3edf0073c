cairn_test(kv_model_test
  SOURCES alarm_test.cc command_test.cc encoding_test.cc stamp_test.cc text_test.cc
  DEPS cairn_kv_model cairn_proto_etcd
  PCH grpc)

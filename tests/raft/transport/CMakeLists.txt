cairn_test(raft_transport_test
  SOURCES broken_stream_test.cc child_process.cc codec_test.cc exchange_test.cc flow_control_test.cc golden_test.cc
          handshake_test.cc hostile_test.cc memory_snapshot.cc peer_url_test.cc pieces_test.cc random_frame.cc raw_call.cc
          recorder.cc send_queue_test.cc stream_pacer_test.cc transport_test.cc
          grpc/byte_stream_test.cc
          snapshot/snapshot_codec_test.cc snapshot/snapshot_test.cc
  DEPS cairn_api_http2 cairn_transport
  PCH grpc)

# The peer that broken_stream_test kills.
cairn_binary(raft_transport_peer
  SOURCES peer_process.cc recorder.cc
  DEPS cairn_api_http2 cairn_transport GTest::gtest
  PCH grpc)
cairn_cold(-Og raft_transport_peer)
add_dependencies(raft_transport_test raft_transport_peer)
add_dependencies(network_tests raft_transport_peer)

cairn_test(raft_transport_test
  SOURCES
    broken_stream_test.cc
    grpc/byte_stream_test.cc
    child_process.cc
    codec_test.cc
    flow_control_test.cc
    golden_test.cc
    hostile_test.cc
    memory_snapshot.cc
    send_queue_test.cc
    peer_url_test.cc
    random_frame.cc
    raw_call.cc
    read_deferral_test.cc
    recorder.cc
    handshake_test.cc
    snapshot/snapshot_test.cc
    stream_pacer_test.cc
    pieces_test.cc
    transport_test.cc
  DEPS cairn_api_http2 cairn_transport
  PCH grpc)

cairn_reads_source_tree(golden_test.cc)

# The peer that broken_stream_test kills.
cairn_binary(raft_transport_peer
  SOURCES peer_process.cc recorder.cc
  DEPS cairn_api_http2 cairn_transport GTest::gtest
  PCH grpc)
add_dependencies(raft_transport_test raft_transport_peer)

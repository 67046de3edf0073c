# Each target is one file, run by libFuzzer (preset fuzz) and, in every build, by the smoke test.
set(fuzz_log_sources log_records.cc ${CMAKE_SOURCE_DIR}/tests/raft/log/log_reseal.cc
    ${CMAKE_SOURCE_DIR}/tests/raft/log/log_script.cc)
set(fuzz_wire_sources wrapped_frame.cc ${CMAKE_SOURCE_DIR}/tests/raft/transport/random_frame.cc)
set(fuzz_http2_sources http2_port.cc ${CMAKE_SOURCE_DIR}/tests/kv/api/port/http2/http2_client.cc
    ${CMAKE_SOURCE_DIR}/tests/kv/api/port/http2/port_harness.cc)

function(cairn_fuzz_target name target)
  cmake_parse_arguments(ARG "" "" "SOURCES;DEPS" ${ARGN})
  cairn_fuzzer(${name}_fuzzer SOURCES fuzzer_entry.cc ${ARG_SOURCES} DEPS ${ARG_DEPS} PCH grpc)
  if(CAIRN_FUZZERS)
    target_compile_definitions(${name}_fuzzer PRIVATE CAIRN_FUZZ_TARGET=${target})
  endif()
endfunction()
cairn_fuzz_target(log_records kLogRecords SOURCES ${fuzz_log_sources} DEPS cairn_log cairn_sim_disk)
cairn_fuzz_target(peer_messages kPeerMessages SOURCES peer_messages.cc ${fuzz_wire_sources} DEPS cairn_transport)
cairn_fuzz_target(snapshot_chunks kSnapshotChunks SOURCES snapshot_chunks.cc ${fuzz_wire_sources} DEPS cairn_transport)
cairn_fuzz_target(first_bytes kFirstBytes SOURCES first_bytes.cc DEPS cairn_api_http)
cairn_fuzz_target(moment_text kMomentText SOURCES stamps.cc DEPS cairn_store)
cairn_fuzz_target(stamp_rows kStampRows SOURCES stamps.cc DEPS cairn_store)
cairn_fuzz_target(stored_bytes kStoredBytes SOURCES stored_bytes.cc DEPS cairn_apply)
cairn_fuzz_target(backup_file kBackupFile SOURCES backup_file.cc DEPS cairn_backup)
cairn_fuzz_target(etcd_database kEtcdDatabase SOURCES etcd_files.cc DEPS cairn_backup)
cairn_fuzz_target(etcd_recovery kEtcdRecovery SOURCES etcd_recovery.cc DEPS cairn_backup)
cairn_fuzz_target(etcd_wal kEtcdWal SOURCES etcd_files.cc DEPS cairn_backup)
cairn_fuzz_target(object_settings kObjectSettings SOURCES objects.cc DEPS cairn_archive)
cairn_fuzz_target(aws_responses kAwsResponses SOURCES objects.cc DEPS cairn_archive)
cairn_fuzz_target(encrypted_object kEncryptedObject SOURCES objects.cc DEPS cairn_archive)
cairn_fuzz_target(jwt_claims kJwtClaims SOURCES jwt_claims.cc DEPS cairn_store)
cairn_fuzz_target(history_text kHistoryText SOURCES history_text.cc DEPS cairn_jepsen_history)
cairn_fuzz_target(pem_text kPemText SOURCES pem_text.cc DEPS cairn_tls)
cairn_fuzz_target(http2_port kHttp2Port SOURCES ${fuzz_http2_sources} DEPS cairn_api_http2)
cairn_fuzz_target(grpc_framing kGrpcFraming SOURCES ${fuzz_http2_sources} DEPS cairn_api_http2)
cairn_fuzz_target(websocket kWebSocket SOURCES websocket.cc DEPS cairn_api_http)

cairn_test(fuzz_smoke_test
  SOURCES fuzz_smoke_test.cc backup_file.cc first_bytes.cc history_text.cc peer_messages.cc snapshot_chunks.cc stamps.cc
          stored_bytes.cc
          etcd_files.cc etcd_recovery.cc jwt_claims.cc objects.cc pem_text.cc wrapped_frame.cc
          ${CMAKE_SOURCE_DIR}/tests/raft/transport/random_frame.cc ${fuzz_log_sources}
          websocket.cc ${fuzz_http2_sources}
  DEPS cairn_api cairn_apply cairn_backup cairn_jepsen_history cairn_log cairn_sim_disk cairn_store
       cairn_transport cairn_archive
  PCH grpc)

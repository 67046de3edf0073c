# Each target is one file, run by libFuzzer (preset fuzz) and, in every build, by the smoke test.
set(fuzz_log_sources log_records.cc ${CMAKE_SOURCE_DIR}/tests/raft/log/log_reseal.cc
    ${CMAKE_SOURCE_DIR}/tests/raft/log/log_script.cc)
# The two parsers alone, not the API with gRPC and RocksDB behind it.
set(fuzz_first_bytes_sources first_bytes.cc ${CMAKE_SOURCE_DIR}/kv/api/port/net/first_bytes.cc
    ${CMAKE_SOURCE_DIR}/kv/api/port/http/http_parser.cc ${CMAKE_SOURCE_DIR}/kv/api/port/http/http_request.cc)
find_package(Boost 1.81 CONFIG REQUIRED)
set(fuzz_wire_sources wrapped_frame.cc ${CMAKE_SOURCE_DIR}/tests/raft/transport/random_frame.cc)
# The codecs without the streams.
foreach(source codec framing snapshot/snapshot_codec wire_convert)
  list(APPEND fuzz_wire_sources ${CMAKE_SOURCE_DIR}/raft/transport/${source}.cc)
endforeach()
# The decoders without RocksDB.
set(fuzz_stored_sources stored_bytes.cc ${CMAKE_SOURCE_DIR}/kv/apply/command_keys.cc)
foreach(source schema/lease_rows.cc schema/members_codec.cc schema/schema.cc directory/store_directory.cc
               count/rank_table.cc count/stored_ranks.cc index/key_table.cc)
  list(APPEND fuzz_stored_sources ${CMAKE_SOURCE_DIR}/kv/store/${source})
endforeach()
set(fuzz_stored_deps cairn_kv_model cairn_core cairn_proto_etcd cairn_proto_command absl::hash)
# The reader without what makes and restores stores.
set(fuzz_backup_sources backup_file.cc)
foreach(source backup_format backup_reader sha256)
  list(APPEND fuzz_backup_sources ${CMAKE_SOURCE_DIR}/kv/recovery/backup/${source}.cc)
endforeach()
set(fuzz_backup_deps cairn_kv_model cairn_core cairn_proto_backup OpenSSL::Crypto)
set(fuzz_etcd_sources etcd_files.cc ${CMAKE_SOURCE_DIR}/kv/store/directory/store_directory.cc)
foreach(source recovery/backup/backup_format recovery/backup/sha256 etcd/format/bolt_reader etcd/format/bolt_writer etcd/format/etcd_auth
               etcd/format/etcd_schema etcd/format/etcd_snapshot etcd/format/etcd_wal)
  list(APPEND fuzz_etcd_sources ${CMAKE_SOURCE_DIR}/kv/${source}.cc)
endforeach()
set(fuzz_wire_deps cairn_base cairn_proto_raft gRPC::grpc++)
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
cairn_fuzz_target(peer_messages kPeerMessages SOURCES peer_messages.cc ${fuzz_wire_sources} DEPS ${fuzz_wire_deps})
cairn_fuzz_target(snapshot_chunks kSnapshotChunks SOURCES snapshot_chunks.cc ${fuzz_wire_sources} DEPS ${fuzz_wire_deps})
cairn_fuzz_target(first_bytes kFirstBytes SOURCES ${fuzz_first_bytes_sources} DEPS cairn_base Boost::headers)
cairn_fuzz_target(moment_text kMomentText SOURCES stamps.cc DEPS cairn_store)
cairn_fuzz_target(stamp_rows kStampRows SOURCES stamps.cc DEPS cairn_store)
cairn_fuzz_target(stored_bytes kStoredBytes SOURCES ${fuzz_stored_sources} DEPS ${fuzz_stored_deps})
cairn_fuzz_target(backup_file kBackupFile SOURCES ${fuzz_backup_sources} ${CMAKE_SOURCE_DIR}/kv/store/directory/store_directory.cc
  DEPS ${fuzz_backup_deps})
cairn_fuzz_target(etcd_database kEtcdDatabase SOURCES ${fuzz_etcd_sources} DEPS ${fuzz_backup_deps} cairn_auth cairn_proto_etcd_wal absl::strings ${CAIRN_ROCKSDB})
cairn_fuzz_target(etcd_recovery kEtcdRecovery SOURCES etcd_recovery.cc DEPS cairn_swap_core)
cairn_fuzz_target(etcd_wal kEtcdWal SOURCES ${fuzz_etcd_sources} DEPS ${fuzz_backup_deps} cairn_auth cairn_proto_etcd_wal absl::strings ${CAIRN_ROCKSDB})
cairn_fuzz_target(object_settings kObjectSettings SOURCES objects.cc DEPS cairn_objects)
cairn_fuzz_target(aws_responses kAwsResponses SOURCES objects.cc DEPS cairn_objects)
cairn_fuzz_target(encrypted_object kEncryptedObject SOURCES objects.cc DEPS cairn_objects)
cairn_fuzz_target(jwt_claims kJwtClaims SOURCES jwt_claims.cc DEPS cairn_login)
cairn_fuzz_target(history_text kHistoryText SOURCES history_text.cc DEPS cairn_jepsen_history)
cairn_fuzz_target(pem_text kPemText SOURCES pem_text.cc DEPS cairn_tls)
cairn_fuzz_target(http2_port kHttp2Port SOURCES ${fuzz_http2_sources} DEPS cairn_api_http2)
cairn_fuzz_target(grpc_framing kGrpcFraming SOURCES ${fuzz_http2_sources} DEPS cairn_api_http2)
cairn_fuzz_target(websocket kWebSocket SOURCES websocket.cc DEPS cairn_api_http)

cairn_test(fuzz_smoke_test
  SOURCES fuzz_smoke_test.cc backup_file.cc first_bytes.cc history_text.cc peer_messages.cc snapshot_chunks.cc stamps.cc stored_bytes.cc
          etcd_files.cc etcd_recovery.cc jwt_claims.cc objects.cc pem_text.cc wrapped_frame.cc ${CMAKE_SOURCE_DIR}/tests/raft/transport/random_frame.cc ${fuzz_log_sources}
          websocket.cc ${fuzz_http2_sources}
  DEPS cairn_api cairn_apply cairn_backup cairn_swap_core cairn_jepsen_history cairn_log cairn_etcd_format cairn_sim_disk cairn_store cairn_transport
       cairn_objects ${fuzz_wire_deps} ${fuzz_stored_deps} ${fuzz_backup_deps}
  PCH grpc)

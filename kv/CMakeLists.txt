# The layers (README.md), lowest first. A folder includes only those before it, or the build fails.
cairn_layers(
  tls client model limits config telemetry/log telemetry/usage telemetry/trace
  auth lease store watch apply
  datadir space membership supervisor integrity
  api/protocol api/port/net api/port/http api/port/http2 api/port/peer api/async api/access api/backend api/rpc api/services api/peer
  api/gateway api/admin api
  node
  feature/ui feature/profile feature/quota feature/diagnosis/checks feature/diagnosis
  feature/repair/protocol feature/repair/offline feature/repair
  feature/recovery/objects feature/recovery/backup feature/recovery/archive feature/recovery/parts
  feature/etcd/format feature/etcd/compare feature/etcd/swap feature/etcd/takeover
  assembly
  # A feature includes no other one, apart from these pairs of a user and what it uses.
  FEATURE_USES diagnosis:quota etcd:diagnosis etcd:recovery etcd:repair)

find_library(CAIRN_CRYPT crypt REQUIRED)

# A library is defined in the lowest folder that has all its sources. Libraries are few, because each compiles the same
# templates again (docs/internals/architecture.md).
foreach(folder tls client config telemetry api node feature assembly)
  add_subdirectory(${folder})
endforeach()

cairn_library(cairn_kv_model
  SOURCES model/alarm.cc model/command.cc model/errors.cc model/key_value.cc model/member.cc model/message_writer.cc
          model/prefix_quota.cc model/range.cc model/stamp.cc model/text.cc model/wire.cc
          limits/shared_limit.cc
  DEPS cairn_base cairn_utf8 absl::inlined_vector absl::synchronization absl::time)

cairn_library(cairn_store
  SOURCES auth/change.cc auth/errors.cc auth/jwt_signer.cc auth/password.cc auth/password_queue.cc auth/rights.cc auth/state.cc
          auth/tokens.cc
          lease/expiry.cc lease/lease_clock.cc lease/lease_table.cc lease/lease_tail.cc lease/lessor.cc lease/promises.cc
          lease/renewals.cc lease/session_table.cc
          store/range/range_cursor.cc store/range/range_iterator.cc store/range/range_query.cc store/range/range_response.cc
          store/range/scratch_file.cc store/range/sorted_runs.cc store/range/sparse_ranges.cc
          store/response/response_memory.cc store/response/spill_files.cc
          store/attached_keys.cc store/compare.cc store/deletion_price.cc store/digest.cc store/generation.cc
          store/history_scans.cc
          store/record_cache.cc store/store.cc store/store_reader.cc store/tiny_sizes.cc store/view.cc store/worker.cc store/writer.cc
          store/compaction/compactor.cc store/compaction/index_scan.cc store/compaction/plan.cc store/compaction/reclaimer.cc
          store/compaction/steps.cc store/compaction/table_merges.cc
          store/count/count_keys.cc store/count/key_change_log.cc store/count/rank_cache.cc store/count/stored_ranks.cc
          store/directory/disk_store_directory.cc store/directory/incoming_files.cc store/directory/snapshot_transfer.cc
          store/directory/store_directory.cc
          store/index/index_writer.cc store/index/key_index.cc store/index/key_table.cc
          store/prefix_quota/quota_ledger.cc store/prefix_quota/quota_rows.cc store/prefix_quota/recount.cc
          store/rocksdb/atomic_flush.cc store/rocksdb/compaction_backlog.cc store/rocksdb/merge_space.cc
          store/rocksdb/paced_writes.cc store/rocksdb/rocks_bulk_write.cc store/rocksdb/rocks_directory.cc
          store/rocksdb/rocks_errors.cc store/rocksdb/rocks_kv.cc store/rocksdb/rocks_options.cc
          store/rocksdb/rocks_tables.cc store/rocksdb/table_pacer.cc
          store/schema/auth_rows.cc store/schema/cluster_rows.cc store/schema/follow_rows.cc
          store/schema/lease_rows.cc store/schema/schema.cc store/schema/session_rows.cc store/schema/stored_responses.cc
          store/schema/version_rows.cc
          store/stamps/read_stamps.cc store/stamps/resolve_time.cc store/stamps/stamp_clock.cc store/stamps/stamp_rows.cc
  DEPS cairn_core cairn_kv_model cairn_proto_etcd cairn_proto_server cairn_replica ${CAIRN_CRYPT} ${CAIRN_ROCKSDB}
       absl::any_invocable absl::btree absl::flat_hash_map absl::strings absl::synchronization cairn_json
       OpenSSL::Crypto
  PCH grpc)

cairn_library(cairn_apply
  SOURCES watch/catch_up.cc watch/event_ring.cc watch/hub.cc watch/progress_request.cc watch/range_index.cc watch/response.cc
          watch/stream.cc watch/watcher.cc
          apply/alarm.cc apply/auth.cc apply/authorize.cc apply/cluster_version.cc apply/command_keys.cc apply/command_table.cc
          apply/compact.cc apply/database.cc apply/delete_range.cc apply/divergence_detector.cc apply/follow.cc apply/lease.cc
          apply/membership.cc apply/prefix_quota.cc apply/put.cc apply/request.cc apply/session.cc apply/space_cost.cc
          apply/state_machine.cc apply/txn.cc apply/validate.cc
          space/auto_compaction.cc space/backend_quota.cc space/disk_monitor.cc space/expiry_claims.cc space/space_account.cc space/store_size.cc
  DEPS cairn_base cairn_kv_model cairn_proto_etcd cairn_proto_server cairn_replica cairn_store absl::any_invocable
       absl::flat_hash_map absl::flat_hash_set absl::inlined_vector absl::synchronization Boost::headers
  PCH grpc)

cairn_library(cairn_maintenance
  SOURCES datadir/checksummed_file.cc datadir/data_directory.cc datadir/directory_check.cc datadir/former_member.cc
          datadir/identity.cc datadir/locked_directory.cc datadir/member_folder.cc datadir/repair_files.cc datadir/seen_peers.cc
          datadir/storage_guard.cc
          membership/force_new_cluster.cc membership/join.cc membership/join_credentials.cc membership/lineage_file.cc
          membership/empty_founder.cc
          membership/member_changes.cc membership/membership_monitor.cc membership/peer_caller.cc membership/plan.cc
          membership/publisher.cc membership/stored_member.cc
          supervisor/controller.cc supervisor/health_policy.cc supervisor/joiner.cc supervisor/leader_duties.cc
          supervisor/leadership.cc supervisor/peer_survey.cc supervisor/peer_view.cc supervisor/reports.cc supervisor/run_check.cc
          supervisor/strangers.cc supervisor/supervisor.cc
          integrity/quarantine.cc integrity/scrub.cc integrity/state_comparison.cc
  DEPS cairn_apply cairn_checked_channel cairn_config cairn_kv_model cairn_log cairn_proto_admin cairn_proto_etcd
       cairn_proto_server cairn_replica cairn_store cairn_telemetry cairn_transport absl::any_invocable absl::synchronization
       absl::time OpenSSL::Crypto
  PCH grpc)

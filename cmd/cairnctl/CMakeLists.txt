# A library, so that its parts can be tested, and the program.
cairn_library(cairnctl_parts
  SOURCES cli/child_process.cc cli/command_context.cc cli/destination.cc cli/endpoint_set.cc cli/etcd_names.cc cli/exit_code.cc
          cli/flags.cc cli/global_options.cc cli/help.cc cli/input_file.cc cli/invocation.cc cli/line_reader.cc cli/password.cc
          cli/group_witness.cc cli/guard_channel.cc cli/guard_process.cc cli/guarded_command.cc cli/process_tree.cc cli/reader_monitor.cc
          cli/signals.cc cli/suggested_command.cc cli/ttl.cc
          commands/completion.cc commands/context.cc commands/registry.cc commands/version.cc
          commands/auth/auth.cc commands/auth/cert.cc commands/auth/role.cc commands/auth/user.cc
          commands/cluster/faults.cc commands/cluster/nodes.cc commands/cluster/start.cc
          commands/diagnose/alarm.cc commands/diagnose/check.cc commands/diagnose/check_perf.cc
          commands/diagnose/collect_reports.cc
          commands/diagnose/defrag.cc commands/diagnose/doctor.cc commands/diagnose/endpoint.cc commands/diagnose/slow_requests.cc
          commands/diagnose/state_verdict.cc
          commands/history/change_report.cc commands/history/diff.cc commands/history/differences.cc commands/history/history.cc
          commands/history/key_selection.cc commands/history/known_leases.cc commands/history/timeline.cc
          commands/history/timeline_command.cc commands/history/undo.cc commands/history/undo_checks.cc
          commands/history/undo_plan.cc
          commands/history/undo_writer.cc
          commands/kv/compaction.cc commands/kv/del.cc commands/kv/edit.cc commands/kv/get.cc commands/kv/key_levels.cc
          commands/kv/ls.cc commands/kv/mirror.cc commands/kv/put.cc commands/kv/put_line.cc commands/kv/requests.cc
          commands/kv/txn.cc
          commands/kv/watch.cc commands/kv/watch_runner.cc
          commands/lease/elect.cc commands/lease/holder.cc commands/lease/lease.cc commands/lease/lock.cc
          commands/member/cluster_resize.cc commands/member/member.cc
          commands/member/member_arguments.cc commands/member/member_replace.cc commands/member/new_member.cc
          commands/member/replace_planner.cc
          commands/migrate/cluster_checks.cc commands/migrate/migrate_check.cc commands/migrate/migrate_live.cc
          commands/migrate/migrate_verify.cc commands/migrate/peer_path_check.cc commands/migrate/readiness.cc
          commands/migrate/settings_check.cc
          commands/snapshot/archive.cc commands/snapshot/hashkv.cc commands/snapshot/snapshot_export.cc
          commands/snapshot/snapshot_file.cc commands/snapshot/snapshot_restore.cc commands/snapshot/snapshot_save.cc
          commands/snapshot/snapshot_status.cc
          commands/transfer/export.cc commands/transfer/import.cc commands/transfer/import_writer.cc
          commands/transfer/base64_evidence.cc commands/transfer/record_reader.cc
          commands/usage/du.cc commands/usage/quota.cc commands/usage/quota_forecast.cc commands/usage/top.cc
          contexts/context_file.cc contexts/select_cluster.cc
          launcher/cluster_layout.cc launcher/daemon.cc launcher/launcher_command.cc launcher/local_cluster.cc
          launcher/small_file.cc launcher/supervisor.cc launcher/supervisor_socket.cc launcher/throwaway.cc
          output/auth_text.cc output/go_json.cc output/go_text.cc output/json_line.cc output/kubernetes_value.cc
          output/perf_report.cc
          output/pretty_value.cc output/printer.cc output/printer_fields.cc output/printer_json.cc output/printer_protobuf.cc
          output/printer_simple.cc output/printer_table.cc output/rows.cc output/space_report.cc
  DEPS cairn_client cairn_grpc_log cairn_proto_ctl cairn_maintenance cairn_backup cairn_tls cairn_version cairn_diagnosis
       cairn_json cairn_config cairn_jepsen_launcher cairn_proto_supervisor cairn_archive cairn_compare cairn_preflight
  PCH grpc)
cairn_binary(cairnctl SOURCES main.cc DEPS cairnctl_parts cairn_monotonic_waits PCH grpc)

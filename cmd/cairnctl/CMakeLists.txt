# A library, so that its parts can be tested, and the program.
cairn_library(cairnctl_parts
  SOURCES cli/completion.cc cli/exit_code.cc cli/flags.cc cli/global_options.cc cli/grpc_log.cc cli/help.cc cli/interrupt.cc
          cli/session.cc cli/tls_flags.cc commands/alarm_disarm.cc commands/alarm_list.cc commands/cert.cc
          commands/check.cc commands/check_perf.cc commands/compaction.cc
          commands/defrag.cc commands/del.cc commands/elect.cc commands/endpoint_hashkv.cc commands/endpoint_health.cc
          commands/endpoint_status.cc commands/get.cc commands/lease_grant.cc commands/lease_keep_alive.cc
          commands/lease_list.cc commands/lease_revoke.cc commands/lease_timetolive.cc commands/lock.cc
          commands/make_mirror.cc commands/member_add.cc commands/member_list.cc commands/member_promote.cc
          commands/member_remove.cc commands/member_replace.cc commands/member_update.cc commands/move_leader.cc
          commands/put.cc commands/registry.cc commands/snapshot_restore.cc commands/snapshot_save.cc
          commands/snapshot_status.cc commands/txn.cc commands/version.cc commands/watch.cc output/go_json.cc
          output/go_text.cc output/perf_report.cc output/printer.cc output/printer_fields.cc output/printer_json.cc
          output/printer_protobuf.cc output/printer_simple.cc output/printer_table.cc output/rows.cc output/table.cc
          support/child_process.cc support/endpoint_set.cc support/exec_hook.cc support/held_key.cc
          support/lease_arguments.cc support/member_arguments.cc support/mirror.cc support/new_member.cc support/put_file.cc
          support/replacement.cc support/requests.cc support/snapshot_file.cc support/state_verdict.cc
          support/txn_grammar.cc support/watch_arguments.cc cli/password.cc cli/text_input.cc commands/auth.cc
          commands/role.cc commands/user.cc output/auth_text.cc support/put_line.cc commands/migrate_verify.cc
          commands/snapshot_export.cc support/cluster_comparison.cc support/destination.cc
          commands/doctor.cc commands/slow_requests.cc output/doctor_report.cc support/collect_reports.cc
          commands/cluster.cc launcher/cluster_layout.cc launcher/daemon.cc launcher/launcher_command.cc
          launcher/local_cluster.cc launcher/small_file.cc
  DEPS cairn_client cairn_grpc_log cairn_proto_ctl cairn_datadir cairn_migrate cairn_tls cairn_version cairn_diagnosis nlohmann_json::nlohmann_json
       cairn_jepsen_cluster
  PCH client)
cairn_binary(cairnctl SOURCES main.cc DEPS cairnctl_parts PCH client)

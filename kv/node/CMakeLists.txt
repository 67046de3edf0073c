# Separate, because cairnctl links it.
cairn_library(cairn_preflight
  SOURCES resources/cgroup.cc resources/resources.cc resources/run_queue.cc
          preflight/before_swap.cc preflight/listeners.cc preflight/named_files.cc preflight/writable_path.cc
  DEPS cairn_api_http cairn_archive cairn_etcd_format cairn_maintenance cairn_store cairn_telemetry
  PCH grpc)
cairn_library(cairn_node
  SOURCES auth_variables.cc etcd_log_lines.cc node.cc node_auth.cc node_conversion.cc node_options.cc node_storage.cc node_tls.cc
          parts/archive.cc parts/backups.cc parts/initial_version.cc parts/jobs.cc parts/part.cc parts/repair.cc parts/takeover.cc
          parts/prefix_quota_recount.cc parts/prefix_quota_reports.cc
          parts/root_password.cc parts/tracing.cc peer_credentials.cc peer_listener.cc resources/memory_budgets.cc
          storage_details.cc
          supervision/await_admission.cc supervision/enrollment_service.cc
          supervision/found_from_backup.cc supervision/report_exchange.cc supervision/progress_sampler.cc
          supervision/supervision.cc
  DEPS cairn_offline cairn_preflight cairn_tls_dial cairn_maintenance cairn_api cairn_profile cairn_apply cairn_version
       cairn_takeover cairn_archive cairn_backup
  PCH grpc)

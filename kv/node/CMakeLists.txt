# Separate, because cairnctl links it.
cairn_library(cairn_preflight
  SOURCES resources/cgroup.cc resources/resources.cc resources/run_queue.cc
          preflight/preflight.cc
  DEPS cairn_api_http cairn_archive cairn_etcd_format cairn_maintenance cairn_store cairn_telemetry
  PCH grpc)
cairn_library(cairn_node
  SOURCES etcd_log_lines.cc node.cc node_auth.cc node_conversion.cc node_options.cc node_storage.cc node_tls.cc
          parts/archive.cc parts/backups.cc parts/initial_version.cc parts/jobs.cc parts/part.cc parts/prefix_quotas.cc
          parts/repair.cc parts/root_password.cc parts/takeover.cc parts/tracing.cc
          resources/memory_budgets.cc
          supervision/await_admission.cc supervision/enrollment_service.cc supervision/found_from_backup.cc
          supervision/progress_sampler.cc supervision/report_exchange.cc supervision/supervision.cc
  DEPS cairn_offline cairn_preflight cairn_tls_dial cairn_maintenance cairn_api cairn_profile cairn_apply cairn_version
       cairn_takeover cairn_archive cairn_backup
  PCH grpc)

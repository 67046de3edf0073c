cairn_library(cairn_node
  SOURCES etcd_log_lines.cc node.cc node_auth.cc node_options.cc node_storage.cc node_tls.cc ports.cc
          parts/clock_comparison.cc parts/jobs.cc parts/part.cc parts/peer_admission.cc parts/root_password.cc parts/space_jobs.cc
          parts/tracing.cc
          resources/cgroup.cc resources/memory_budgets.cc resources/resources.cc resources/run_queue.cc
          supervision/enrollment_service.cc supervision/progress_sampler.cc supervision/report_exchange.cc supervision/supervision.cc
  DEPS cairn_api cairn_apply cairn_maintenance cairn_proto_admin cairn_tls_dial cairn_version
  PCH grpc)
add_dependencies(cairn_node cairn_check_layers)

pkg_check_modules(systemd REQUIRED IMPORTED_TARGET GLOBAL libsystemd)
# Apart from the node, so that tests and the simulator can link them without the servers.
cairn_library(cairn_node_duties
  SOURCES resources/cgroup.cc ../space/disk_watch.cc ../telemetry/log/limited_warning.cc ../telemetry/log/log.cc ../telemetry/log/news.cc ../membership/publisher.cc resources/resources.cc ../integrity/withdrawal.cc
  DEPS cairn_datadir cairn_proto_command spdlog::spdlog PkgConfig::systemd)
cairn_library(cairn_node
  SOURCES ../membership/force_new_cluster.cc ../membership/join.cc ../membership/membership_watch.cc resources/memory_budgets.cc node.cc node_auth.cc node_backups.cc
          node_metrics.cc node_options.cc node_storage.cc node_tls.cc peer_credentials.cc peer_listener.cc
          node_tracing.cc ../membership/peers_of.cc ../integrity/scrubbed_log.cc storage_details.cc ../membership/stored_member.cc
          ../integrity/repair/runtime/majority_watch.cc ../integrity/repair/runtime/offline_probes.cc ../integrity/repair/runtime/offline_repair.cc ../integrity/repair/runtime/peer_client.cc
          ../integrity/repair/runtime/peer_server.cc ../integrity/repair/runtime/report.cc
  DEPS cairn_node_duties cairn_tls_dial cairn_repair cairn_api cairn_integrity cairn_profile cairn_watch cairn_version
  PCH grpc)

# Everything but main(), so that it can be tested without a process.
cairn_library(cairn_node_config
  SOURCES claimed_directory.cc data_directory.cc disk_watch.cc finding_file.cc flag_table.cc flags.cc identity.cc log.cc news.cc publisher.cc sealed_file.cc
          seen_peers.cc settings.cc stop_signal.cc test_clock.cc urls.cc withdrawal.cc
  DEPS cairn_log cairn_kv_model cairn_core cairn_proto_command OpenSSL::Crypto spdlog::spdlog absl::synchronization)
# What `cairnctl snapshot restore` needs to know of a member.
cairn_library(cairn_node_restore SOURCES directory_check.cc restored_directory.cc DEPS cairn_node_config cairn_backup PCH grpc)
cairn_library(cairn_node_heap SOURCES heap.cc DEPS cairn_allocator)
if(CAIRN_TCMALLOC)
  set_source_files_properties(heap.cc PROPERTIES COMPILE_DEFINITIONS CAIRN_WITH_TCMALLOC SKIP_PRECOMPILE_HEADERS ON)
endif()
cairn_binary(cairnd
  SOURCES join.cc main.cc node.cc scrubbed_log.cc node_options.cc peers_of.cc
  DEPS cairn_node_config cairn_api cairn_cluster cairn_apply cairn_integrity cairn_space cairn_watch cairn_replica cairn_transport cairn_log cairn_proto_command
       cairn_node_heap cairn_version
  PCH grpc)

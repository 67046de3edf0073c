add_subdirectory(recovery)
add_subdirectory(etcd)

# Backups and etcd's files. It links no server, and no libcurl.
pkg_check_modules(sodium REQUIRED IMPORTED_TARGET GLOBAL libsodium)
cairn_library(cairn_backup
  SOURCES recovery/objects/encrypted_store.cc recovery/objects/staged_file.cc recovery/objects/timed_calls.cc
          recovery/backup/backup_input.cc
          recovery/backup/backup_directory.cc recovery/backup/backup_format.cc recovery/backup/backup_reader.cc
          recovery/backup/backup_schedule.cc recovery/backup/backup_source.cc recovery/backup/restored_directory.cc
          etcd/format/bolt.cc etcd/format/etcd_auth.cc etcd/format/etcd_schema.cc etcd/format/etcd_snapshot.cc
          etcd/format/etcd_source.cc etcd/format/etcd_wal.cc etcd/format/export_backup.cc etcd/format/export_store.cc
          etcd/format/import_store.cc etcd/format/backup_file.cc
          etcd/swap/agreement.cc etcd/swap/compared_data.cc etcd/swap/comparison.cc etcd/swap/etcd_log.cc etcd/swap/etcd_members.cc
          etcd/swap/etcd_release.cc etcd/swap/layout.cc etcd/swap/replay.cc
  DEPS cairn_apply cairn_config cairn_json cairn_maintenance cairn_proto_admin cairn_proto_server cairn_store cairn_telemetry
       absl::strings absl::synchronization absl::time OpenSSL::Crypto PkgConfig::sodium
  PCH grpc)

# Separate, because the simulator links it.
cairn_library(cairn_repair
  SOURCES repair/protocol/repair_procedure.cc repair/protocol/service.cc repair/protocol/source_search.cc
  DEPS cairn_maintenance
  PCH grpc)

set(page_files common/base.css common/dom.js common/chart.js
    page.html page.css api.js view.js bytes.js address.js permissions.js charts.js overview.js recovery.js slow.js usage.js
    protobuf.js quoting.js kubernetes.js level.js value.js
    key_history.js live_changes.js key_details.js keys.js leases.js locks.js page.js)
list(TRANSFORM page_files PREPEND ${CMAKE_CURRENT_SOURCE_DIR}/ui/page/)
list(JOIN page_files "," joined)
set(page_source ${CMAKE_BINARY_DIR}/generated/kv/feature/ui/status_page_files.cc)
add_custom_command(
  OUTPUT ${page_source}
  COMMAND ${CMAKE_COMMAND} -DOUT=${page_source} -DFILES=${joined} -P ${CMAKE_CURRENT_SOURCE_DIR}/ui/page/embed.cmake
  DEPENDS ${page_files}  ui/page/embed.cmake ${CMAKE_SOURCE_DIR}/cmake/JoinPageFiles.cmake
  VERBATIM)

# What only a server runs.
cairn_library(cairn_features
  SOURCES ui/status_page.cc profile/routes.cc
          quota/parts.cc quota/precheck.cc quota/service.cc
          diagnosis/diagnostics.cc diagnosis/member_details.cc diagnosis/prefix_sizes.cc
           repair/offline/offline_repair.cc repair/offline/peer_client.cc repair/offline/report.cc
          repair/part.cc
          recovery/parts/archive.cc recovery/parts/backups.cc
          etcd/swap/conversion.cc etcd/swap/converted_store.cc etcd/swap/inspect.cc etcd/swap/participant.cc etcd/swap/peers.cc
  DEPS cairn_archive cairn_backup cairn_diagnosis cairn_node cairn_profile cairn_repair
  PCH grpc)
target_sources(cairn_features PRIVATE ${page_source})

cairn_library(cairn_diagnosis
  SOURCES diagnosis/checks/certificate_probe.cc diagnosis/checks/commands.cc diagnosis/checks/connectivity_checks.cc diagnosis/checks/finding.cc
          diagnosis/checks/history.cc diagnosis/checks/membership_checks.cc diagnosis/checks/reports.cc diagnosis/checks/rules.cc diagnosis/checks/space_checks.cc
          diagnosis/checks/storage_checks.cc diagnosis/checks/takeover_checks.cc diagnosis/checks/tls_checks.cc diagnosis/checks/usage_checks.cc
          diagnosis/checks/setup_checks.cc diagnosis/checks/tolerance.cc
  DEPS cairn_base cairn_kv_model cairn_proto_admin cairn_tls cairn_telemetry absl::time
  PCH grpc)

cairn_library(cairn_profile
  SOURCES profile/pprof_encoder.cc profile/profiler.cc
  DEPS cairn_base cairn_proto_admin ${CMAKE_DL_LIBS}
  PCH grpc)

# In place of cairn_allocator's tcmalloc, which cannot sample.
if(CAIRN_TCMALLOC)
  cmake_path(GET CAIRN_TCMALLOC PARENT_PATH directory)
  cmake_path(GET CAIRN_TCMALLOC EXTENSION extension)
  find_library(CAIRN_GPERFTOOLS libtcmalloc_and_profiler${extension} PATHS ${directory} NO_DEFAULT_PATH)
endif()
if(CAIRN_TCMALLOC AND CAIRN_GPERFTOOLS)
  target_link_libraries(cairn_profile PUBLIC ${CAIRN_GPERFTOOLS})
  target_link_options(cairn_profile INTERFACE $<TARGET_PROPERTY:cairn_allocator,INTERFACE_LINK_OPTIONS>)
  set_source_files_properties(profile/profiler.cc PROPERTIES COMPILE_DEFINITIONS CAIRN_WITH_GPERFTOOLS SKIP_PRECOMPILE_HEADERS ON)
  find_library(CAIRN_UNWIND unwind)
  if(CAIRN_UNWIND)
    # libgcc first, or libunwind would also take over C++ exceptions.
    target_link_libraries(cairn_profile PUBLIC gcc_s ${CAIRN_UNWIND})
  endif()
else()
  target_link_libraries(cairn_profile PUBLIC cairn_allocator)
endif()

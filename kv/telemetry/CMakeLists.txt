pkg_check_modules(systemd REQUIRED IMPORTED_TARGET GLOBAL libsystemd)
cairn_library(cairn_telemetry
  SOURCES log/event_logger.cc log/log.cc log/queued_sink.cc
          usage/load_meter.cc usage/size_table.cc
          trace/request.cc trace/slow_log.cc trace/span.cc trace/span_pipeline.cc trace/tracer.cc
  DEPS cairn_base cairn_checked_channel cairn_config cairn_kv_model cairn_proto_admin cairn_proto_server cairn_replica
       cairn_transport absl::synchronization gRPC::grpc++ PkgConfig::systemd spdlog::spdlog
  PCH grpc)

cairn_library(cairn_diagnosis
  SOURCES diagnosis/certificate_probe.cc diagnosis/commands.cc diagnosis/connectivity_checks.cc diagnosis/finding.cc
          diagnosis/history.cc diagnosis/membership_checks.cc diagnosis/reports.cc diagnosis/rules.cc diagnosis/space_checks.cc
          diagnosis/storage_checks.cc diagnosis/takeover_checks.cc diagnosis/tls_checks.cc diagnosis/usage_checks.cc
          diagnosis/setup_checks.cc diagnosis/tolerance.cc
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

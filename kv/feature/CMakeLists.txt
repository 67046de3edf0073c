add_subdirectory(recovery)
add_subdirectory(etcd)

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

# Everything but main(), so that it can be tested without a process.
cairn_library(cairnd_parts SOURCES stop_signal.cc test_clock.cc DEPS cairn_telemetry PCH grpc)
if(CAIRN_TCMALLOC)
  set_source_files_properties(heap.cc PROPERTIES COMPILE_DEFINITIONS CAIRN_WITH_TCMALLOC SKIP_PRECOMPILE_HEADERS ON)
endif()
cairn_binary(cairnd SOURCES heap.cc lost_storage.cc main.cc run_member.cc
  DEPS cairnd_parts cairn_monotonic_waits cairn_assembly cairn_grpc_log cairn_version PCH grpc)
# Both programs load libcurl on first use. Linking it here makes the packages depend on it, and a member notice its absence early.
find_package(CURL REQUIRED)
target_link_libraries(cairnd PRIVATE "-Wl,--push-state,--no-as-needed,$<TARGET_FILE:CURL::libcurl>,--pop-state")

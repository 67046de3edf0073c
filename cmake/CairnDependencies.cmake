# Everything comes from the system (docs/getting-started/building.md); nothing is vendored or downloaded.

# gRPC, Protobuf and Abseil become part of each program: a request passes their functions and thread-local variables
# thousands of times, and each costs less there than in a shared library (docs/internals/architecture.md). Sanitizers are told
# to look away from shared libraries only (tests/tsan.supp).
set(CAIRN_USE_ARCHIVES ON)
if(CAIRN_SANITIZE OR CAIRN_FUZZERS)
  set(CAIRN_USE_ARCHIVES OFF)
endif()

include(CairnClientDependencies)
if(absl_VERSION VERSION_GREATER 20220623)
  # Later Abseil and gRPC deprecate functions, such as MutexLock(Mutex*), whose replacements Debian 12 lacks.
  target_compile_options(cairn_flags INTERFACE -Wno-deprecated-declarations)
endif()
if(CAIRN_USE_ARCHIVES)
  get_directory_property(imported IMPORTED_TARGETS)
  list(FILTER imported INCLUDE REGEX "^(gRPC|absl|protobuf)::")
  foreach(target IN LISTS imported)
    foreach(property IMPORTED_LOCATION IMPORTED_LOCATION_NONE IMPORTED_LOCATION_RELEASE)
      get_target_property(library ${target} ${property})
      string(REGEX REPLACE "\\.so[.0-9]*$" ".a" archive "${library}")
      if(archive MATCHES "\\.a$" AND EXISTS ${archive})
        set_target_properties(${target} PROPERTIES ${property} ${archive})
      endif()
    endforeach()
  endforeach()
endif()
find_package(RocksDB CONFIG REQUIRED)
# One file to deploy, but for the thread sanitizer, which can be told to look away from a shared library only: it has not
# seen RocksDB's atomics, and takes a row that one thread wrote and another reads for a race (tests/tsan.supp).
set(CAIRN_ROCKSDB RocksDB::rocksdb)
if(CAIRN_SANITIZE MATCHES "thread")
  set(CAIRN_ROCKSDB RocksDB::rocksdb-shared)
endif()
# For programs under load: much is allocated by one thread and freed by another, which costs glibc's allocator dearly
# (docs/internals/architecture.md). Sanitizers bring their own.
add_library(cairn_allocator INTERFACE)
if(CAIRN_USE_ARCHIVES)
  find_library(CAIRN_TCMALLOC libtcmalloc_minimal.a REQUIRED)
  target_link_libraries(cairn_allocator INTERFACE ${CAIRN_TCMALLOC})
  # Wherever it stands in the line. lld has only the option that does not check.
  include(CheckLinkerFlag)
  check_linker_flag(CXX LINKER:--require-defined=main CAIRN_HAVE_REQUIRE_DEFINED)
  target_link_options(cairn_allocator INTERFACE
    LINKER:--$<IF:$<BOOL:${CAIRN_HAVE_REQUIRE_DEFINED}>,require-defined,undefined>=tc_malloc)
endif()
find_package(spdlog CONFIG REQUIRED)
find_package(prometheus-cpp CONFIG REQUIRED)
find_package(CLI11 CONFIG REQUIRED)
find_package(nlohmann_json CONFIG REQUIRED)
if(CAIRN_TESTS)
  find_package(GTest CONFIG REQUIRED)
  find_package(benchmark CONFIG REQUIRED)
endif()

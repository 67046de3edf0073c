cairn_library(cairn_base
  SOURCES assert.cc checksum.cc files.cc histogram.cc payload.cc probe.cc saved_text.cc space_need.cc status.cc
  DEPS absl::status absl::statusor absl::strings absl::synchronization fmt::fmt PkgConfig::xxhash)
string(TOUPPER "CMAKE_CXX_FLAGS_${CMAKE_BUILD_TYPE}" type_flags)
if("${CMAKE_CXX_FLAGS} ${${type_flags}}" MATCHES "-Og")
  # At -Og GCC rejects the inlining that xxHash forces.
  set_source_files_properties(checksum.cc PROPERTIES COMPILE_OPTIONS -O2 SKIP_PRECOMPILE_HEADERS ON)
endif()

include(CheckCXXSourceCompiles)
set(CMAKE_REQUIRED_LIBRARIES absl::synchronization)
check_cxx_source_compiles("#include <absl/synchronization/mutex.h>\nint main() { absl::Mutex mutex; }" CAIRN_ABSL_MUTEX_LINKS)
if(NOT CAIRN_ABSL_MUTEX_LINKS)
  target_sources(cairn_base PRIVATE ${PROJECT_SOURCE_DIR}/cmake/absl_mutex_dtor.cc)
  set_source_files_properties(${PROJECT_SOURCE_DIR}/cmake/absl_mutex_dtor.cc PROPERTIES COMPILE_DEFINITIONS CAIRN_ABSL_LACKS_MUTEX_DTOR)
endif()

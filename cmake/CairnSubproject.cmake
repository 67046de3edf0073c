# cairn inside another project (FetchContent or add_subdirectory; docs/applications/client.md): cairn::client and
# cairn::recipes, built with that project's compiler flags. No programs, tests or install rules.

set(CAIRN_TESTS OFF)
set(CAIRN_UNITY_SOURCES 24)
set(CMAKE_POSITION_INDEPENDENT_CODE ON)  # For a shared library that links the client.

include(CairnClientDependencies)
find_package(nlohmann_json CONFIG QUIET)

add_library(cairn_flags INTERFACE)
target_include_directories(cairn_flags INTERFACE ${PROJECT_SOURCE_DIR})
# That project's warnings, which it may treat as errors, are meant for its own code.
target_compile_options(cairn_flags INTERFACE -w)
include(CairnTargets)

# Only what that project links is built.
foreach(directory proto raft/base kv/tls kv/client)
  add_subdirectory(${directory} EXCLUDE_FROM_ALL)
endforeach()

target_include_directories(cairn_client SYSTEM INTERFACE ${PROJECT_SOURCE_DIR})
add_library(cairn::client ALIAS cairn_client)
if(TARGET cairn_recipes)
  add_library(cairn::recipes ALIAS cairn_recipes)
else()
  message(STATUS "cairn::recipes is left out: it needs nlohmann_json (Debian: nlohmann-json3-dev)")
endif()

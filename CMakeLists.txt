cmake_minimum_required(VERSION 3.25)
project(cairn VERSION 0.4.0 LANGUAGES CXX)

list(APPEND CMAKE_MODULE_PATH ${CMAKE_CURRENT_SOURCE_DIR}/cmake)
if(NOT PROJECT_IS_TOP_LEVEL)
  include(CairnSubproject)
  return()
endif()

include(CairnOptions)
include(CairnDependencies)
include(CairnTargets)
include(CairnVersion)

enable_testing()

# Dependencies point one way: cmd -> kv -> raft -> proto, and cmd -> jepsen -> kv/client. The order here is that of the arrows.
add_subdirectory(proto)
add_subdirectory(raft)
add_subdirectory(kv)
add_subdirectory(jepsen)
add_subdirectory(cmd)
if(CAIRN_TESTS)
  add_subdirectory(tests)
endif()

if(NOT CAIRN_SABOTAGE)
  include(CairnInstall)
endif()

get_property(fuzzers GLOBAL PROPERTY CAIRN_ALL_FUZZERS)
add_custom_target(cairn_fuzzers DEPENDS ${fuzzers})

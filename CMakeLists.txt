cmake_minimum_required(VERSION 4.4)
project(cairn VERSION 0.9.0 LANGUAGES CXX)

# No cross compiler of version 16 is packaged (cmake/arm64.toolchain.cmake).
set(oldest_GNU 16)
set(oldest_Clang 22)
if(CMAKE_CROSSCOMPILING)
  set(oldest_GNU 15)
endif()
if(CMAKE_CXX_COMPILER_VERSION VERSION_LESS "${oldest_${CMAKE_CXX_COMPILER_ID}}")
  message(FATAL_ERROR "cairn needs GCC ${oldest_GNU} or Clang ${oldest_Clang}, but ${CMAKE_CXX_COMPILER} is version "
                      "${CMAKE_CXX_COMPILER_VERSION}. Remove ${CMAKE_BINARY_DIR}, and name another compiler in CXX.")
endif()
set(CMAKE_CXX_STANDARD 23)
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_SCAN_FOR_MODULES OFF)  # There are none, and the scan would preprocess each source once more.
# A GCC that was built for glibc before 2.30, as conda-forge's is, would time std::condition_variable by the wall clock, and a
# step of that clock would stop Raft's timers (tests/integration/lease/clock_step_test.py).
add_compile_definitions(_GLIBCXX_USE_PTHREAD_COND_CLOCKWAIT=1)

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
cairn_cold(-O1 cairnctl cairnctl_parts cairnd cairnd_parts cairn_node cairn_preflight cairn_maintenance cairn_profile
  cairn_compare cairn_proto_etcd_stubs cairn_proto_members cairn_jepsen_launcher cairn_jepsen_nemesis cairn_jepsen_run
  cairn_jepsen_cluster cairn_jepsen_report cairn_jepsen_workload cairn_html_page cairn_torture_parts cairn_archive
  cairn_assembly cairn_backup cairn_features cairn_repair cairn_takeover cairn_tls cairn_tls_dial cairn_tls_verify)
cairn_cold(-Og cairn_config cairn_diagnosis cairn_proto_admin cairn_proto_ctl cairn_proto_supervisor cairn_proto_test_stubs)
if(CAIRN_TESTS)
  add_subdirectory(tests)
endif()

if(NOT CAIRN_SABOTAGE)
  include(CairnInstall)
endif()

get_property(fuzzers GLOBAL PROPERTY CAIRN_ALL_FUZZERS)
add_custom_target(cairn_fuzzers DEPENDS ${fuzzers})

# The programs of the unit tests, and their registration with ctest.
#
# Each cairn_test is a program that can be built and run alone. Linking all of them takes minutes and gigabytes, so the default
# target links the same objects into a few joined programs instead (tests/CMakeLists.txt).

include(CheckLinkerFlag)
include(GoogleTest)

file(CONFIGURE OUTPUT source_root.cc @ONLY CONTENT [[
#include "tests/source_root.h"
std::string cairn::SourceRoot() { return R"path(@PROJECT_SOURCE_DIR@)path"; }
]])
cairn_library(cairn_source_root SOURCES ${CMAKE_CURRENT_BINARY_DIR}/source_root.cc PCH none)

# Only tests use the faster linker, so the released programs do not depend on which one is installed. Link-time optimisation,
# sanitizers and cross-compilers keep the linker of their toolchain.
add_library(cairn_test_main INTERFACE)
target_link_libraries(cairn_test_main INTERFACE cairn_flags cairn_source_root GTest::gtest_main)
if(NOT (CMAKE_INTERPROCEDURAL_OPTIMIZATION OR CAIRN_SANITIZE OR CAIRN_FUZZERS OR CMAKE_CROSSCOMPILING OR CMAKE_LINKER_TYPE))
  find_program(CAIRN_MOLD ld.mold)  # Unlike the check, a search that failed is repeated at the next configuration.
  if(CAIRN_MOLD)
    check_linker_flag(CXX -fuse-ld=mold CAIRN_MOLD_WORKS)
    target_link_options(cairn_test_main INTERFACE $<$<BOOL:${CAIRN_MOLD_WORKS}>:-fuse-ld=mold>)
  endif()
endif()

# Every TEST() that the filter matches becomes a test of ctest, which runs it in a process of its own.
function(cairn_discover_ program filter label timeout)
  if(NOT timeout)
    set(timeout 120)
  endif()
  if(CAIRN_SANITIZE)
    math(EXPR timeout "${timeout} * 10")
  endif()
  gtest_discover_tests(${program} TEST_FILTER ${filter} PROPERTIES TIMEOUT ${timeout} LABELS ${label} DISCOVERY_TIMEOUT 60)
endfunction()

# cairn_test_program(NAME SOURCES ... [DEPS ...] [PCH ...]): a program of GoogleTest that ctest does not know.
function(cairn_test_program name)
  cmake_parse_arguments(ARG "" "PCH" "SOURCES;DEPS" ${ARGN})
  add_library(${name}_objects OBJECT EXCLUDE_FROM_ALL ${ARG_SOURCES})
  cairn_common_(${name}_objects "${ARG_PCH}" _test)
  target_link_libraries(${name}_objects PRIVATE ${ARG_DEPS} GTest::gtest GTest::gmock)
  target_compile_options(${name}_objects PRIVATE ${CAIRN_TEST_OPTIMISATION})
  add_executable(${name})
  # DEPS may name an object library, whose objects go only to a target that names it directly.
  target_link_libraries(${name} PRIVATE ${name}_objects ${ARG_DEPS} cairn_test_main)
  cairn_sanitized_(${name})
endfunction()

# cairn_test(NAME SOURCES ... [DEPS ...] [PCH ...] [TIMEOUT s])
# `./dev test --only NAME` finds its tests by their label in only/ of the build folder. The default run takes them from the
# joined program that names it, or else from this one.
file(WRITE ${PROJECT_BINARY_DIR}/only/CTestTestfile.cmake "")
function(cairn_test name)
  cmake_parse_arguments(ARG "" "TIMEOUT" "" ${ARGN})
  cairn_test_program(${name} ${ARG_UNPARSED_ARGUMENTS})
  cairn_discover_(${name} * ${name} "${ARG_TIMEOUT}")
  get_directory_property(registrations TEST_INCLUDE_FILES)
  list(POP_BACK registrations own)
  file(APPEND ${PROJECT_BINARY_DIR}/only/CTestTestfile.cmake "include([==[${own}]==])\n")
  if(name IN_LIST CAIRN_JOINED_TESTS)
    set_property(TARGET ${name} PROPERTY EXCLUDE_FROM_ALL ON)
    set_property(DIRECTORY PROPERTY TEST_INCLUDE_FILES ${registrations})
  endif()
endfunction()

# cairn_joined_tests(NAME PARTS a_test ... [TIMEOUT s] [MORE_SEEDS pattern ...]): precedes the cairn_test of each part.
# The tests that match a pattern get the label `seeds`, which the default run leaves out.
function(cairn_joined_tests name)
  if(CAIRN_SANITIZE)
    return()  # A part may replace functions of a library for the sanitizer, which must not affect the other parts.
  endif()
  cmake_parse_arguments(ARG "" "TIMEOUT" "PARTS;MORE_SEEDS" ${ARGN})
  set(CAIRN_JOINED_TESTS ${CAIRN_JOINED_TESTS} ${ARG_PARTS} PARENT_SCOPE)
  add_executable(${name})
  set(labels ${name} ${ARG_PARTS})
  list(TRANSFORM ARG_PARTS APPEND _objects)
  target_link_libraries(${name} PRIVATE ${ARG_PARTS} cairn_test_main)
  list(JOIN ARG_MORE_SEEDS : seeds)
  cairn_discover_(${name} *-${seeds} ${name} "${ARG_TIMEOUT}")
  # `ctest -L PART` selects the whole program. gtest_discover_tests() can set only one label.
  set(labelling ${CMAKE_CURRENT_BINARY_DIR}/${name}_labels.cmake)
  file(WRITE ${labelling} "if(${name}_TESTS)\n  set_tests_properties(\${${name}_TESTS} PROPERTIES LABELS \"${labels}\")\nendif()\n")
  set_property(DIRECTORY APPEND PROPERTY TEST_INCLUDE_FILES ${labelling})
  if(seeds)
    cairn_discover_(${name} ${seeds} seeds "${ARG_TIMEOUT}")
  endif()
endfunction()

# cairn_on_demand(GROUP TARGET...): moves targets from the default target to one of these two.
add_custom_target(cairn_benchmarks)
add_custom_target(cairn_test_helpers)  # The programs that only tests outside the default set start.
function(cairn_on_demand group)
  set_property(TARGET ${ARGN} PROPERTY EXCLUDE_FROM_ALL ON)
  add_dependencies(${group} ${ARGN})
endfunction()

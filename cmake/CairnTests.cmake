# The programs of the unit tests, and their registration with ctest.
#
# Each cairn_test is a program that can be built and run alone. Each would compile GoogleTest's templates and link the libraries
# again, so the default target builds their sources as a few joined programs instead (tests/CMakeLists.txt).

include(CairnTiers)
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
  add_executable(${name} ${ARG_SOURCES})
  cairn_common_(${name} "${ARG_PCH}" _test)
  target_link_libraries(${name} PRIVATE ${ARG_DEPS} cairn_test_main GTest::gmock)
  target_compile_options(${name} PRIVATE ${CAIRN_TEST_OPTIMISATION})
  cairn_sanitized_(${name})
endfunction()

add_custom_target(cairn_unit_tests)  # The programs that `./dev test --unit` runs: each unit test is in one of them.

# cairn_test(NAME SOURCES ... [DEPS ...] [PCH ...] [TIMEOUT s])
# `./dev test --only NAME` finds its tests by their label in only/ of the build folder. The default run takes them from the
# joined program that names it, or else from this one.
file(WRITE ${PROJECT_BINARY_DIR}/only/CTestTestfile.cmake "")
function(cairn_test name)
  cmake_parse_arguments(ARG "" "PCH;TIMEOUT" "SOURCES;DEPS" ${ARGN})
  cairn_test_program(${name} SOURCES ${ARG_SOURCES} DEPS ${ARG_DEPS} PCH ${ARG_PCH})
  cairn_discover_(${name} * ${name} "${ARG_TIMEOUT}")
  get_directory_property(registrations TEST_INCLUDE_FILES)
  list(POP_BACK registrations own)
  file(APPEND ${PROJECT_BINARY_DIR}/only/CTestTestfile.cmake "include([==[${own}]==])\n")
  set(joined ${CAIRN_JOINED_${name}})
  if(joined)
    target_sources(${joined} PRIVATE ${ARG_SOURCES})
    target_link_libraries(${joined} PRIVATE ${ARG_DEPS})
    # The lint reads the compile commands, and needs each source only once.
    set_target_properties(${name} PROPERTIES EXCLUDE_FROM_ALL ON EXPORT_COMPILE_COMMANDS OFF)
    set_property(DIRECTORY PROPERTY TEST_INCLUDE_FILES ${registrations})
  else()
    add_dependencies(cairn_unit_tests ${name})
  endif()
endfunction()

# Gives these labels to the tests that were discovered last. gtest_discover_tests() can set only one.
function(cairn_label_discovered_ program group)
  set(file ${CMAKE_CURRENT_BINARY_DIR}/${program}_${group}_labels.cmake)
  file(WRITE ${file} "if(${program}_TESTS)\n  set_tests_properties(\${${program}_TESTS} PROPERTIES LABELS \"${ARGN}\")\nendif()\n")
  set_property(DIRECTORY APPEND PROPERTY TEST_INCLUDE_FILES ${file})
endfunction()

# cairn_joined_tests(NAME PARTS a_test ... [PCH ...] [TIMEOUT s]): precedes the cairn_test of each part.
# The tests with MoreSeeds in their name belong to the tier `ci`.
function(cairn_joined_tests name)
  cmake_parse_arguments(ARG "" "PCH;TIMEOUT" "PARTS" ${ARGN})
  foreach(part IN LISTS ARG_PARTS)
    set(CAIRN_JOINED_${part} ${name} PARENT_SCOPE)
  endforeach()
  cairn_test_program(${name} PCH ${ARG_PCH})
  add_dependencies(cairn_unit_tests ${name})
  cairn_discover_(${name} *-*MoreSeeds* ${name} "${ARG_TIMEOUT}")
  cairn_label_discovered_(${name} default ${name} ${ARG_PARTS})  # `ctest -L PART` selects the whole program.
  cairn_discover_(${name} *MoreSeeds* ci "${ARG_TIMEOUT}")
  cairn_label_discovered_(${name} seeds ci seeded_tests)  # `./dev test --unit` selects the labels that end like this.
endfunction()

# cairn_on_demand(GROUP TARGET...): moves targets from the default target to one of these two.
add_custom_target(cairn_benchmarks)
add_custom_target(cairn_test_helpers)  # The programs that only tests outside the default set start.
function(cairn_on_demand group)
  set_property(TARGET ${ARGN} PROPERTY EXCLUDE_FROM_ALL ON)
  add_dependencies(${group} ${ARGN})
endfunction()

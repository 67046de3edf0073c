# Every test belongs to one of three tiers (docs/internals/testing.md):
#
#   default  `./dev test`; such a test has neither of the labels below
#   ci       `.ci/run`, after the default tier
#   release  `./dev test --release`

# cairn_tiered_test(NAME TIER default|ci|release SECONDS s [ALONE] [NEEDS ...] [LABELS ...] [ENVIRONMENT ...] COMMAND ...)
#
# SECONDS is the usual time on two cores. The longest tests start first, and the timeout is a multiple of it.
# ALONE is for a test that uses the default ports, runs the build, or needs the machine's CPU for itself.
# NEEDS are installed by .ci/with. Exit code 77 means that the test was skipped.
function(cairn_tiered_test name)
  cmake_parse_arguments(PARSE_ARGV 1 ARG "ALONE" "TIER;SECONDS" "NEEDS;LABELS;ENVIRONMENT;COMMAND")
  if(ARG_UNPARSED_ARGUMENTS OR NOT ARG_TIER MATCHES "^(default|ci|release)$" OR NOT ARG_SECONDS MATCHES "^[0-9]+$")
    message(FATAL_ERROR "The test ${name} needs TIER default, ci or release, and SECONDS, but has: ${ARGN}")
  endif()
  math(EXPR timeout "300 + 4 * ${ARG_SECONDS}")
  if(ARG_NEEDS)
    math(EXPR timeout "${timeout} + 1800")  # A need may have to be built first.
    list(PREPEND ARG_COMMAND ${PROJECT_SOURCE_DIR}/.ci/with ${ARG_NEEDS} --)
  endif()
  if(ARG_NEEDS MATCHES "last-release|arm64")
    list(APPEND ARG_LABELS other-build)  # .ci/release runs these last.
  endif()
  if(NOT ARG_TIER STREQUAL "default")
    list(APPEND ARG_LABELS ${ARG_TIER})
  endif()
  add_test(NAME ${name} COMMAND ${ARG_COMMAND})
  set_tests_properties(${name} PROPERTIES TIMEOUT ${timeout} COST ${ARG_SECONDS} RUN_SERIAL ${ARG_ALONE}
    LABELS "${ARG_LABELS}" ENVIRONMENT "${ARG_ENVIRONMENT}" SKIP_RETURN_CODE 77)
endfunction()

# cairn_script_test(NAME SCRIPT ... [ARGUMENTS ...]): a Python script that may use tests/integration/harness. The other
# arguments are those of cairn_tiered_test().
function(cairn_script_test name script)
  cmake_parse_arguments(PARSE_ARGV 2 ARG "" "" "ARGUMENTS")
  set(bin ${CMAKE_RUNTIME_OUTPUT_DIRECTORY})
  # These scripts fork only to execute something. gRPC would first wait for its threads to be idle, which at times they never
  # are (grpc/grpc issue 31885). The interpreter is Debian's, for which python3-etcd3 is installed.
  cairn_tiered_test(${name} ${ARG_UNPARSED_ARGUMENTS}
    ENVIRONMENT PYTHONPATH=${PROJECT_SOURCE_DIR}/tests/integration PYTHONDONTWRITEBYTECODE=1 GRPC_ENABLE_FORK_SUPPORT=0
                CAIRND=${bin}/cairnd CAIRNCTL=${bin}/cairnctl APPLY_ALONE=${bin}/apply_alone INCREMENTS=${bin}/increments
    COMMAND /usr/bin/python3 ${script} ${ARG_ARGUMENTS})
endfunction()

# cairn_script_tests(PREFIX): registers each NAME_test.py below this folder as PREFIX.NAME, by the lines in it that begin with
# "# ctest: ". A line has the arguments of cairn_script_test(), and optionally:
#
#   VARIANT v   makes the name PREFIX.NAME_v, for a second line in one file
#   OPTIMIZED   registers it only in a release build, because it runs ./dev or installs the build
function(cairn_script_tests prefix)
  file(GLOB_RECURSE scripts CONFIGURE_DEPENDS *_test.py)
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${scripts})
  foreach(script IN LISTS scripts)
    string(REGEX REPLACE "^.*/(.*)_test\\.py$" "\\1" name ${script})
    file(STRINGS ${script} lines REGEX "^# ctest: ")
    foreach(line IN LISTS lines)
      string(REPLACE "# ctest: " "" line "${line}")
      separate_arguments(words UNIX_COMMAND "${line}")
      cmake_parse_arguments(LINE "OPTIMIZED" "VARIANT" "" ${words})
      string(JOIN _ variant ${name} ${LINE_VARIANT})
      if(NOT LINE_OPTIMIZED OR CMAKE_BUILD_TYPE STREQUAL "Release")
        cairn_script_test(${prefix}.${variant} ${script} LABELS ${prefix} ${LINE_UNPARSED_ARGUMENTS})
      endif()
    endforeach()
  endforeach()
endfunction()

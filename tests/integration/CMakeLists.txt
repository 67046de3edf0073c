# Real processes; each file is one test. They bring their own clusters on free ports, but yield the processor to no other test.
# A test that is skipped is the result of its whole file (suite.py), so those that may be have files of their own.
# LONG: left to `./dev test --full`.
function(cairn_integration_test name)
  cmake_parse_arguments(ARG "LONG" "TIMEOUT" "" ${ARGN})
  if(NOT TARGET cairnd)
    return()
  endif()
  if(NOT ARG_TIMEOUT)
    set(ARG_TIMEOUT 300)
  endif()
  # Debian's python3, not another one that comes first in PATH: python3-etcd3 is installed for it.
  add_test(NAME integration.${name} COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/${name}_test.py)
  set_tests_properties(integration.${name} PROPERTIES
    TIMEOUT ${ARG_TIMEOUT} RUN_SERIAL ON LABELS integration SKIP_RETURN_CODE 77
    # These scripts fork only to execute something. The library would first wait for its threads to be idle, which at times
    # they never are (grpc/grpc issue 31885).
    ENVIRONMENT "GRPC_ENABLE_FORK_SUPPORT=0;CAIRND=$<TARGET_FILE:cairnd>;CAIRNCTL=${CMAKE_RUNTIME_OUTPUT_DIRECTORY}/cairnctl;APPLY_ALONE=$<TARGET_FILE:apply_alone>;INCREMENTS=$<TARGET_FILE:increments>;PYTHONDONTWRITEBYTECODE=1")
  if(ARG_LONG)
    set_property(TEST integration.${name} APPEND PROPERTY LABELS long)
  endif()
endfunction()

cairn_binary(apply_alone SOURCES apply_alone.cc DEPS cairn_apply PCH grpc)
cairn_binary(increments SOURCES increments.cc DEPS cairn_client PCH grpc)

cairn_integration_test(suite)
cairn_integration_test(etcdctl)
cairn_integration_test(python_etcd3)
cairn_integration_test(bad_input)
cairn_integration_test(cairnctl)
cairn_integration_test(cairnd)
cairn_integration_test(no_flags)
cairn_integration_test(full_disk)
cairn_integration_test(durability)
cairn_integration_test(damage)
cairn_integration_test(snapshot LONG)
cairn_integration_test(backup TIMEOUT 600)
cairn_integration_test(lease LONG)
cairn_integration_test(membership)
cairn_integration_test(sessions)
cairn_integration_test(tls)
cairn_integration_test(availability)
cairn_integration_test(gateway_input)
cairn_integration_test(login)
cairn_integration_test(migration)
cairn_integration_test(cairnctl_auth)
cairn_integration_test(restart)
cairn_integration_test(configuration LONG)
cairn_integration_test(patroni LONG)
cairn_integration_test(permissions)
cairn_integration_test(cairnctl_tls)
cairn_integration_test(released_data)
cairn_integration_test(runbook)
cairn_integration_test(reference)
cairn_integration_test(upgrade LONG)
cairn_integration_test(kubernetes LONG TIMEOUT 900)
cairn_integration_test(torture LONG TIMEOUT 900)
cairn_integration_test(bounded_memory LONG TIMEOUT 600)
if(CMAKE_BUILD_TYPE STREQUAL "Release")
  # These start what `./dev up` builds, which is the release preset.
  cairn_integration_test(dev TIMEOUT 900)
  cairn_integration_test(readme)
  # And this what is installed of it; another build's sanitizers would be needed by the program that uses it.
  cairn_integration_test(package)
endif()

add_subdirectory(acceptance)
add_subdirectory(differential)

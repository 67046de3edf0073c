# Stock clients against real processes; see README.md.
set(python /usr/bin/python3)  # Debian's, for which its clients are installed.

function(cairn_acceptance_test name)
  add_test(NAME integration.acceptance_${name} COMMAND ${python} ${ARGN})
  set_tests_properties(integration.acceptance_${name} PROPERTIES
    TIMEOUT 300 LABELS integration SKIP_RETURN_CODE 77 ENVIRONMENT PYTHONDONTWRITEBYTECODE=1)
endfunction()

cairn_acceptance_test(checks ${CMAKE_CURRENT_SOURCE_DIR}/checks_test.py)

# What npm installs once stays with the build.
set(run ${CMAKE_CURRENT_SOURCE_DIR}/run.py --node-modules ${CMAKE_CURRENT_BINARY_DIR}/npm)
# That the checks are of etcd's behaviour, and not of ours.
cairn_acceptance_test(etcd ${run} --server etcd --client all)
cairn_acceptance_test(etcd_tls ${run} --server etcd --client all --tls)
set_property(TEST integration.acceptance_etcd integration.acceptance_etcd_tls APPEND PROPERTY LABELS long)
if(TARGET cairnd)
  foreach(client IN ITEMS etcdctl python gateway node)
    cairn_acceptance_test(${client} ${run} --server cairn --client ${client} --cairnd $<TARGET_FILE:cairnd>)
    cairn_acceptance_test(${client}_tls ${run} --server cairn --client ${client} --cairnd $<TARGET_FILE:cairnd> --tls)
    set_property(TEST integration.acceptance_${client}_tls APPEND PROPERTY LABELS long)
  endforeach()
endif()

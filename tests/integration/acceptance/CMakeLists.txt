# Stock clients against real processes; see README.md.
function(cairn_acceptance_test name tier seconds)
  # What npm installs once stays with the build.
  cairn_script_test(integration.acceptance_${name} ${CMAKE_CURRENT_SOURCE_DIR}/run.py TIER ${tier} SECONDS ${seconds}
    LABELS integration ARGUMENTS --node-modules ${CMAKE_CURRENT_BINARY_DIR}/npm ${ARGN})
endfunction()

# That the checks are of etcd's behaviour, and not of ours.
cairn_acceptance_test(etcd release 60 --server etcd --client all)
cairn_acceptance_test(etcd_tls release 80 --server etcd --client all --tls)
foreach(client IN ITEMS etcdctl python gateway node)
  cairn_acceptance_test(${client} default 40 --server cairn --client ${client} --cairnd $<TARGET_FILE:cairnd>)
  cairn_acceptance_test(${client}_tls release 40 --server cairn --client ${client} --cairnd $<TARGET_FILE:cairnd> --tls)
endforeach()

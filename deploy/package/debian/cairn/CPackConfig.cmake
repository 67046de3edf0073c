set(CPACK_PACKAGE_NAME cairn)
set(CPACK_PACKAGE_DESCRIPTION_SUMMARY "replicated key-value store with the etcd v3 API")
set(CPACK_PACKAGE_DESCRIPTION "cairn replicates its data with Raft and works with etcd's clients.
This package has the server cairnd, the client cairnctl, the load generator
cairn-bench and the fault-injection tool cairn-torture.")
set(CPACK_DEBIAN_PACKAGE_RECOMMENDS ca-certificates)
set(CPACK_DEBIAN_PACKAGE_SUGGESTS "bash-completion, iproute2")
set(CPACK_DEBIAN_PACKAGE_CONTROL_EXTRA conffiles postinst prerm postrm)
include(${CMAKE_CURRENT_LIST_DIR}/../common.cmake)

set(CPACK_PACKAGE_NAME cairn-etcd)
set(CPACK_PACKAGE_DESCRIPTION_SUMMARY "cairn under the names etcd, etcdctl and etcdutl")
set(CPACK_PACKAGE_DESCRIPTION "This package diverts the programs of etcd-server and etcd-client, so that
etcd.service runs cairn with etcd's user, configuration and data directory.
Installing it stops etcd, and the next start of the service converts the data.")
set(CPACK_DEBIAN_PACKAGE_ARCHITECTURE all)
set(CPACK_DEBIAN_PACKAGE_PROVIDES etcd-client)
set(CPACK_DEBIAN_PACKAGE_CONTROL_EXTRA preinst postinst prerm postrm)
include(${CMAKE_CURRENT_LIST_DIR}/../common.cmake)

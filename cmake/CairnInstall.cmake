# What `cmake --install` puts on a machine: the programs with their unit, and the C++ client for other programs
# (docs/applications/client.md). Each is a component, for who wants only one of them.

include(GNUInstallDirs)
include(CMakePackageConfigHelpers)

# The unit names /usr/bin, so the prefix is /usr (deploy/README.md).
install(TARGETS cairnd cairnctl RUNTIME DESTINATION ${CMAKE_INSTALL_BINDIR} COMPONENT programs)
install(TARGETS cairn-bench cairn-torture RUNTIME DESTINATION ${CMAKE_INSTALL_BINDIR} COMPONENT programs OPTIONAL)
install(FILES deploy/cairnd.service DESTINATION lib/systemd/system COMPONENT programs)
install(DIRECTORY docs DESTINATION ${CMAKE_INSTALL_DOCDIR} COMPONENT programs PATTERN "*.py" EXCLUDE)

# The client with what its headers include and its code calls. They keep their places below a root of their own, since
# sources name headers from the root. Headers that only its sources include stay out.
set(headers ${CMAKE_INSTALL_INCLUDEDIR}/cairn)
set(package ${CMAKE_INSTALL_LIBDIR}/cmake/cairn)
install(DIRECTORY kv/client DESTINATION ${headers}/kv COMPONENT client FILES_MATCHING PATTERN "*.h" PATTERN examples EXCLUDE
        PATTERN bidi_stream.h EXCLUDE PATTERN checked_channel.h EXCLUDE PATTERN connect_diagnosis.h EXCLUDE
        PATTERN download.h EXCLUDE PATTERN health_memory.h EXCLUDE PATTERN hosts_file.h EXCLUDE
        PATTERN keep_alive_schedule.h EXCLUDE PATTERN login.h EXCLUDE PATTERN queue_keys.h EXCLUDE
        PATTERN queue_place.h EXCLUDE PATTERN resuming_stream.h EXCLUDE PATTERN rotation.h EXCLUDE
        PATTERN silence_monitor.h EXCLUDE PATTERN tls_identity.h EXCLUDE PATTERN waiting.h EXCLUDE
        PATTERN key_turns.h EXCLUDE PATTERN watch_cursor.h EXCLUDE PATTERN watch_loop.h EXCLUDE PATTERN watch_set.h EXCLUDE
        PATTERN write_session.h EXCLUDE)
install(DIRECTORY kv/client/recipes/examples DESTINATION ${CMAKE_INSTALL_DOCDIR} COMPONENT client)
install(FILES raft/base/assert.h raft/base/rng.h raft/base/status.h DESTINATION ${headers}/raft/base COMPONENT client)
install(DIRECTORY ${CMAKE_BINARY_DIR}/generated/etcd DESTINATION ${headers} COMPONENT client FILES_MATCHING PATTERN "*.h")
install(DIRECTORY ${CMAKE_BINARY_DIR}/generated/cairn DESTINATION ${headers} COMPONENT client FILES_MATCHING PATTERN "members*.h" PATTERN "session*.h")

set_target_properties(cairn_client PROPERTIES EXPORT_NAME client)
set_target_properties(cairn_recipes PROPERTIES EXPORT_NAME recipes)
set_target_properties(cairn_base PROPERTIES EXPORT_NAME base)
set_target_properties(cairn_checked_channel PROPERTIES EXPORT_NAME checked_channel)
set_target_properties(cairn_tls_dial PROPERTIES EXPORT_NAME tls_dial)
set_target_properties(cairn_tls_verify PROPERTIES EXPORT_NAME tls_verify)
set_target_properties(cairn_proto_etcd PROPERTIES EXPORT_NAME proto_etcd)
set_target_properties(cairn_proto_etcd_stubs PROPERTIES EXPORT_NAME proto_etcd_stubs)
set_target_properties(cairn_proto_members PROPERTIES EXPORT_NAME proto_members)
set_target_properties(cairn_proto_session PROPERTIES EXPORT_NAME proto_session)
install(TARGETS cairn_client cairn_recipes cairn_base cairn_proto_etcd cairn_proto_etcd_stubs cairn_proto_members cairn_proto_session
                cairn_checked_channel cairn_tls_dial cairn_tls_verify
        EXPORT cairn
        ARCHIVE DESTINATION ${CMAKE_INSTALL_LIBDIR} COMPONENT client
        INCLUDES DESTINATION ${headers})
install(EXPORT cairn NAMESPACE cairn:: FILE cairn-targets.cmake DESTINATION ${package} COMPONENT client)
configure_package_config_file(cmake/cairn-config.cmake.in ${CMAKE_BINARY_DIR}/cairn-config.cmake INSTALL_DESTINATION ${package})
# The installed headers stay source-compatible, so a request for an earlier release is met.
write_basic_package_version_file(${CMAKE_BINARY_DIR}/cairn-config-version.cmake COMPATIBILITY SameMajorVersion)
install(FILES ${CMAKE_BINARY_DIR}/cairn-config.cmake ${CMAKE_BINARY_DIR}/cairn-config-version.cmake
        DESTINATION ${package} COMPONENT client)

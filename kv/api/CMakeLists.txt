# A folder includes only those before it.
add_subdirectory(port/net)
add_subdirectory(port/http)
add_subdirectory(async)
add_subdirectory(protocol)
add_subdirectory(port/http2)
add_subdirectory(access)
add_subdirectory(backend)
add_subdirectory(rpc)
add_subdirectory(services)
target_link_libraries(cairn_api_services PUBLIC cairn_etcd_format)
add_subdirectory(peer)
add_subdirectory(gateway)
add_subdirectory(admin)

cairn_library(cairn_api
  SOURCES server.cc
  DEPS cairn_api_admin cairn_api_gateway cairn_api_peer
  PCH grpc)

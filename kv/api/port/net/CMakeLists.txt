find_package(Boost 1.81 CONFIG REQUIRED)

cairn_library(cairn_api_net
  SOURCES acceptor.cc batch_scheduling.cc event_loop.cc first_bytes.cc handshake_thread.cc remote_address.cc socket.cc
          tls_handshake.cc tls_stream.cc unix_listener.cc
  DEPS cairn_limits cairn_tls absl::any_invocable absl::synchronization)
target_link_libraries(cairn_api_net PRIVATE Boost::headers)

cairn_library(cairn_direct_tls SOURCES direct_tls.cc tls_stream.cc DEPS OpenSSL::SSL absl::synchronization)
foreach(function epoll_ctl recvmsg sendmsg close)
  target_link_options(cairn_direct_tls INTERFACE LINKER:--wrap=${function},--undefined=__wrap_${function})
endforeach()

cairn_library(cairn_api_net
  SOURCES acceptor.cc batch_scheduling.cc shut_down_connections.cc first_bytes.cc tls_clients.cc tls_connection.cc tls_relay.cc unix_listener.cc
          remote_address.cc
  DEPS cairn_direct_tls cairn_tls)

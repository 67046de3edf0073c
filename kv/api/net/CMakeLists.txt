cairn_library(cairn_api_net
  SOURCES acceptor.cc batch_scheduling.cc shut_down_connections.cc first_bytes.cc tls_clients.cc tls_connection.cc tls_relay.cc unix_listener.cc
          remote_address.cc
  DEPS cairn_tls)

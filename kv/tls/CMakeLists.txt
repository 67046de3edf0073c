# The first two are installed with the C++ client, so they depend on nothing of the server.
cairn_library(cairn_tls_verify
  SOURCES identity.cc names.cc openssl.cc path.cc pem.cc policy.cc trust_store.cc
  DEPS cairn_base OpenSSL::SSL OpenSSL::Crypto absl::strings absl::time)
cairn_library(cairn_tls_dial
  SOURCES dial_credentials.cc dial_protocol.cc probe.cc
  DEPS cairn_tls_verify gRPC::grpc++
  PCH none)

cairn_library(cairn_tls
  SOURCES address_lookup.cc certificate_directory.cc credentials.cc issue.cc kept_revocations.cc session_tickets.cc
          source.cc
  DEPS cairn_tls_verify absl::synchronization resolv)

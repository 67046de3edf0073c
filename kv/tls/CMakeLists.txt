cairn_library(cairn_tls
  SOURCES credentials.cc issue.cc names.cc openssl.cc pem.cc server_context.cc source.cc
  DEPS cairn_base OpenSSL::SSL OpenSSL::Crypto absl::strings absl::synchronization)

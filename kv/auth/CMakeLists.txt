cairn_library(cairn_auth
  SOURCES change.cc errors.cc rights.cc state.cc
  DEPS cairn_kv_model cairn_proto_auth_state
  PCH grpc)

# Apart, so that the store and the applier do not link these libraries.
find_library(CAIRN_CRYPT crypt REQUIRED)
find_library(CAIRN_JWT jwt REQUIRED)
cairn_library(cairn_login
  SOURCES jwt_signer.cc password.cc tokens.cc
  DEPS cairn_kv_model absl::synchronization OpenSSL::Crypto ${CAIRN_CRYPT} ${CAIRN_JWT})

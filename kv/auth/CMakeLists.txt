cairn_library(cairn_auth
  SOURCES change.cc errors.cc merged_roles.cc rights.cc state.cc
  DEPS cairn_kv_model cairn_proto_auth_state
  PCH grpc)

# Apart, so that the store and the applier do not link these libraries.
find_library(CAIRN_CRYPT crypt REQUIRED)
cairn_library(cairn_login
  SOURCES jwt_key.cc jwt_signer.cc password.cc password_file.cc password_queue.cc tokens.cc
  DEPS cairn_kv_model absl::strings absl::synchronization nlohmann_json::nlohmann_json OpenSSL::Crypto ${CAIRN_CRYPT})

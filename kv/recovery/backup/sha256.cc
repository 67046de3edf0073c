#include "kv/recovery/backup/sha256.h"

#include "raft/base/assert.h"

namespace cairn::kv::recovery {

// These calls fail only when out of memory, or if OpenSSL was built without SHA-256.
Sha256::Sha256() : context_(EVP_MD_CTX_new()) {
  CAIRN_ASSERT(context_ != nullptr, "no memory for a digest");
  const int begun = EVP_DigestInit_ex(context_.get(), EVP_sha256(), nullptr);
  CAIRN_ASSERT(begun == 1, "OpenSSL has no SHA-256");
}

void Sha256::Add(std::string_view bytes) {
  const int added = EVP_DigestUpdate(context_.get(), bytes.data(), bytes.size());
  CAIRN_ASSERT(added == 1, "OpenSSL rejected {} bytes", bytes.size());
}

std::string Sha256::Finish() {
  std::string digest(kBytes, '\0');
  const int finished =
      EVP_DigestFinal_ex(context_.get(), reinterpret_cast<unsigned char*>(digest.data()), nullptr);
  CAIRN_ASSERT(finished == 1, "OpenSSL could not end a digest");
  return digest;
}

}  // namespace cairn::kv::recovery

#pragma once

#include <openssl/evp.h>

#include <cstddef>
#include <memory>
#include <string>
#include <string_view>

namespace cairn::kv::recovery {

// Incremental SHA-256. Not thread-safe.
class Sha256 {
 public:
  static constexpr std::size_t kBytes = 32;

  Sha256();
  void Add(std::string_view bytes);
  // Returns the digest. REQUIRES: Add() is not called afterwards.
  [[nodiscard]] std::string Finish();

 private:
  struct Free {
    void operator()(EVP_MD_CTX* context) const { EVP_MD_CTX_free(context); }
  };
  std::unique_ptr<EVP_MD_CTX, Free> context_;
};

}  // namespace cairn::kv::recovery

#pragma once

#include <openssl/ssl.h>
#include <openssl/x509v3.h>

#include <memory>
#include <string>
#include <string_view>

namespace cairn::kv::tls {

// The deleter of Owned<T>, a unique_ptr to an OpenSSL object.
struct OpenSslFree {
  void operator()(ASN1_TIME* p) const { ASN1_TIME_free(p); }
  void operator()(BIO* p) const { BIO_free(p); }
  void operator()(EXTENDED_KEY_USAGE* p) const { EXTENDED_KEY_USAGE_free(p); }
  void operator()(NAME_CONSTRAINTS* p) const { NAME_CONSTRAINTS_free(p); }
  void operator()(BIGNUM* p) const { BN_free(p); }
  void operator()(EVP_PKEY* p) const { EVP_PKEY_free(p); }
  void operator()(GENERAL_NAMES* p) const { GENERAL_NAMES_free(p); }
  void operator()(SSL* p) const { SSL_free(p); }
  void operator()(SSL_CTX* p) const { SSL_CTX_free(p); }
  void operator()(STACK_OF(X509) * p) const { sk_X509_free(p); }  // Does not free the certificates.
  void operator()(X509* p) const { X509_free(p); }
  void operator()(X509_CRL* p) const { X509_CRL_free(p); }
  void operator()(X509_EXTENSION* p) const { X509_EXTENSION_free(p); }
  void operator()(X509_REVOKED* p) const { X509_REVOKED_free(p); }
  void operator()(X509_STORE_CTX* p) const { X509_STORE_CTX_free(p); }
};
template <typename T>
using Owned = std::unique_ptr<T, OpenSslFree>;

// Null if the extension is missing, repeated or malformed.
template <typename T>
Owned<T> ExtensionOf(const X509& certificate, int nid) {
  return Owned<T>(static_cast<T*>(X509_get_ext_d2i(&certificate, nid, nullptr, nullptr)));
}

// Views of the object's own bytes.
std::string_view BytesOf(const ASN1_STRING* text);
std::string_view DerOf(const X509_NAME* name);

// The first reason in this thread's error queue, which is cleared.
std::string TakeOpenSslError();

bool IsIpAddress(const std::string& host);

}  // namespace cairn::kv::tls

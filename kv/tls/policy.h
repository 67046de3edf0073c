#pragma once

#include <absl/status/statusor.h>
#include <openssl/ssl.h>

#include <cstdint>
#include <string>
#include <vector>

namespace cairn::kv::tls {

enum class Version : std::uint8_t { k12, k13 };

// The TLS configuration of one kind of port, client or peer. An empty path or list means none.
struct Policy {
  std::string certificate_file;
  std::string key_file;
  std::string outbound_certificate_file;  // Presented when dialling, instead of the pair above.
  std::string outbound_key_file;
  std::string ca_file;            // Without a CA file, the system's CAs are trusted.
  bool client_cert_auth = false;  // Clients must present a certificate. A CA file implies it.
  std::string crl_file;
  std::vector<std::string> allowed_common_names;
  std::vector<std::string> allowed_hosts;
  bool self_signed = false;           // The member generates its certificate and does not verify servers.
  bool check_client_address = false;  // Hosts in a client certificate must match the source address.
  // Without allowed names: the CA also signs clients, so a certificate must be of the same kind as the port's
  // own.
  bool excludes_clients = false;
  Version min_version = Version::k12;
  Version max_version = Version::k13;
  std::vector<std::string> cipher_suites;  // IANA names. As in etcd they restrict TLS 1.2 only.
  std::string server_name = {};  // If set, servers are verified against it instead of the dialled host.
};

// The TLS versions and cipher suites that a handshake may use, in OpenSSL's terms. The defaults are Go's.
struct Protocol {
  int min_version = TLS1_2_VERSION;
  int max_version = TLS1_3_VERSION;
  std::string ciphers =  // For TLS 1.2; never empty.
      "ECDHE+AESGCM:ECDHE+CHACHA20:ECDHE-ECDSA-AES128-SHA:ECDHE-RSA-AES128-SHA:ECDHE-ECDSA-AES256-SHA:"
      "ECDHE-RSA-AES256-SHA";
};

// Skips weak suites. InvalidArgument for an unknown one, or if nothing usable is left.
absl::StatusOr<Protocol> ProtocolOf(const Policy& policy);

// RC4 and 3DES, which etcd accepts in its list.
bool IsWeakCipherSuite(const std::string& suite);

}  // namespace cairn::kv::tls

#pragma once

#include <absl/status/statusor.h>

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "kv/tls/issue.h"

// The directory that `cairnctl cert` manages: pairs NAME.crt and NAME.key, of which `ca` signs the others,
// its revocation list ca.crl, and ca.issued, which keeps the serial number of each certificate for the day
// that its files are gone. Each function returns the paths that it wrote, apart from ca.issued, and writes
// nothing if an argument is invalid.
namespace cairn::kv::tls {

using WrittenPaths = absl::StatusOr<std::vector<std::string>>;

// Writes STEM.key (mode 0600) and then STEM.crt, each atomically. Replaces existing files.
absl::Status WriteKeyPair(const std::string& stem, const KeyPair& pair);

// Writes those pairs that `directory` lacks: `ca`, one named after each host, and `root`, for the user
// root. Also an empty revocation list. Overwrites nothing.
WrittenPaths WriteClusterCertificates(const std::string& directory, const std::vector<std::string>& hosts,
                                      int days);

// Writes the pair `user`, with that CN and for clients only. `hosts` may be empty. Overwrites nothing.
WrittenPaths WriteUserCertificate(const std::string& directory, const std::string& user,
                                  const std::vector<std::string>& hosts, int days);

enum class RevocationScope : std::uint8_t { kAll, kReplaced };  // kReplaced spares the present NAME.crt.
struct Revoked {
  std::string list_path;
  std::size_t certificates = 0;  // Includes those that were on the list already.
};
// Adds the certificates that have had these names to the revocation list. Their files stay.
absl::StatusOr<Revoked> RevokeCertificates(const std::string& directory,
                                           const std::vector<std::string>& names, RevocationScope scope);

// Replaces the named certificates and their copies, or without names all that the CA issued and has not
// revoked. Keys stay. The CA itself is renewed only by name, and for at least ten years.
WrittenPaths RenewCertificates(const std::string& directory, const std::vector<std::string>& names, int days);

}  // namespace cairn::kv::tls

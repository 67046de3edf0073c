#include "kv/tls/trust_store.h"

#include <absl/strings/str_split.h>
#include <fmt/format.h>
#include <openssl/err.h>

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <set>

#include "kv/tls/names.h"
#include "kv/tls/pem.h"

namespace cairn::kv::tls {
namespace {

constexpr char kBundles[] =
    "/etc/ssl/certs/ca-certificates.crt:/etc/pki/tls/certs/ca-bundle.crt:/etc/ssl/ca-bundle.pem:"
    "/etc/pki/tls/cacert.pem:/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem:/etc/ssl/cert.pem";
constexpr char kDirectories[] = "/etc/ssl/certs:/etc/pki/tls/certs";

std::string VariableOr(const char* name, const char* fallback) {
  const char* const value = std::getenv(name);  // NOLINT(concurrency-mt-unsafe): we never set these.
  return value != nullptr && *value != '\0' ? value : fallback;
}

// A set, since a directory usually has each certificate under several names, and parsing is slow.
bool CollectCertificates(const std::string& path, std::set<std::string>& found) {
  std::error_code error;
  if (!std::filesystem::is_regular_file(path, error)) return false;
  const absl::StatusOr<std::string> content = ReadTlsFile(path);
  if (!content.ok()) return false;
  PemText text = SplitPem(*content);
  for (PemBlock& block : text.blocks) {
    if (block.label == "CERTIFICATE") found.insert(std::move(block.der));
  }
  return true;
}

// Loads the CAs that Go trusts on Linux: the system bundle (or SSL_CERT_FILE) and every file in the system
// directory (or SSL_CERT_DIR). Skips unreadable files.
Certificates LoadSystemAuthorities() {
  using Paths = std::vector<std::string>;
  std::set<std::string> found;
  // gRPC's variable is the fallback, because users of a gRPC client may rely on it.
  const std::string file =
      VariableOr("SSL_CERT_FILE", VariableOr("GRPC_DEFAULT_SSL_ROOTS_FILE_PATH", "").c_str());
  const Paths distributed = absl::StrSplit(kBundles, ':');
  for (const std::string& bundle : file.empty() ? distributed : Paths{file}) {
    if (CollectCertificates(bundle, found)) break;
  }
  const Paths directories = absl::StrSplit(VariableOr("SSL_CERT_DIR", kDirectories), ':');
  for (const std::string& directory : directories) {
    std::error_code error;
    for (std::filesystem::directory_iterator entry(directory, error), end; !error && entry != end;
         entry.increment(error)) {
      CollectCertificates(entry->path(), found);
    }
  }
  Certificates authorities;
  for (const std::string& der : found) {
    if (Owned<X509> certificate = ParseDerCertificate(der)) authorities.push_back(std::move(certificate));
  }
  return authorities;
}

// Go's limit. It bounds the work that a chain of look-alike certificates can cause.
constexpr int kMaxCandidates = 100;

std::string_view SubjectOf(const X509* certificate) { return DerOf(X509_get_subject_name(certificate)); }

bool IsSignedBy(X509* certificate, const X509* issuer) {
  EVP_PKEY* const key = X509_get0_pubkey(issuer);
  return key != nullptr && X509_verify(certificate, key) == 1;
}

// Cross-signed copies of one CA are the same step of a path.
bool IsSameAuthority(const X509* a, const X509* b) {
  const auto alternative_names = [](const X509* certificate) {
    const int index = X509_get_ext_by_NID(certificate, NID_subject_alt_name, -1);
    return index < 0 ? std::string_view()
                     : BytesOf(X509_EXTENSION_get_data(X509_get_ext(certificate, index)));
  };
  return SubjectOf(a) == SubjectOf(b) &&
         BytesOf(X509_get0_pubkey_bitstr(a)) == BytesOf(X509_get0_pubkey_bitstr(b)) &&
         alternative_names(a) == alternative_names(b);
}

}  // namespace

// A depth-first search that ends at the first valid path.
class TrustStore::Search {
 public:
  Search(const TrustStore& store, const PresentedChain& presented, Purpose purpose, VerifyMode check)
      : store_(store), presented_(presented), purpose_(purpose), check_(check), path_{presented.front()} {}

  TrustVerdict Run() && {
    if (store_.Contains(*path_.front()) ? IsValid() : Extend())
      return {.rejection = std::nullopt, .path = std::move(path_)};
    if (invalid_) return {.rejection = std::move(invalid_), .path = {}};
    return {.rejection =
                PathRejection{.error = X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY, .reason = untrusted_},
            .path = {}};
  }

 private:
  struct Candidate {
    X509* certificate;
    bool trusted;
  };

  [[nodiscard]] std::vector<Candidate> IssuersOf(X509* child) const {
    const std::string_view name = DerOf(X509_get_issuer_name(child));
    std::vector<Candidate> candidates;
    for (auto [each, end] = store_.by_subject_.equal_range(name); each != end; ++each)
      candidates.push_back({.certificate = each->second, .trusted = true});
    for (X509* const each : presented_) {
      if (SubjectOf(each) == name && !store_.Contains(*each))
        candidates.push_back({.certificate = each, .trusted = false});
    }
    std::erase_if(candidates, [this](const Candidate& candidate) {
      return std::ranges::any_of(path_,
                                 [&](X509* each) { return IsSameAuthority(each, candidate.certificate); });
    });
    std::ranges::stable_partition(candidates, [child](const Candidate& candidate) {
      return BytesOf(X509_get0_subject_key_id(candidate.certificate)) ==
             BytesOf(X509_get0_authority_key_id(child));
    });
    return candidates;
  }

  bool Extend() {
    X509* const child = path_.back();
    const std::vector<Candidate> candidates = IssuersOf(child);
    if (candidates.empty()) RecordUntrusted(*child, "is not a trusted CA");
    for (const auto& [issuer, trusted] : candidates) {
      if (++tried_ > kMaxCandidates) {
        untrusted_ = "too many certificates could be its issuer";
        return false;
      }
      // ValidatePath() checks every signature; this check only selects among candidates.
      if (candidates.size() > 1 && !IsSignedBy(child, issuer)) {
        RecordUntrusted(*child, kOtherKey);
        continue;
      }
      path_.push_back(issuer);
      if (trusted ? IsValid() : Extend()) return true;
      path_.pop_back();
    }
    return false;
  }

  bool IsValid() {
    std::optional<PathRejection> rejection = ValidatePath(path_, purpose_, check_);
    if (!rejection) return true;
    // Errors about a CA that did not sign the certificate would be misleading.
    for (std::size_t i = path_.size() - 1; i > 0; --i) {
      if (IsSignedBy(path_[i - 1], path_[i])) continue;
      RecordUntrusted(*path_[i - 1], kOtherKey);
      return false;
    }
    if (!invalid_) invalid_ = std::move(rejection);
    return false;
  }

  void RecordUntrusted(const X509& child, std::string_view why) {
    untrusted_ = fmt::format("its issuer {} {}", Quoted(X509_get_issuer_name(&child)), why);
  }

  static constexpr std::string_view kOtherKey = "is not a trusted CA (the CA of that name has another key)";

  const TrustStore& store_;
  const PresentedChain& presented_;
  const Purpose purpose_;
  const VerifyMode check_;
  Path path_;
  int tried_ = 0;
  std::optional<PathRejection> invalid_;  // Why the first path to a trusted certificate failed validation.
  std::string untrusted_;
};

PresentedChain AsPresented(const Certificates& certificates) {
  PresentedChain presented;
  for (const Owned<X509>& certificate : certificates) presented.push_back(certificate.get());
  return presented;
}

TrustStore::TrustStore(Certificates trusted) : trusted_(std::move(trusted)) {
  for (const Owned<X509>& each : trusted_) {
    if (!Contains(*each)) by_subject_.emplace(SubjectOf(each.get()), each.get());
  }
  ERR_clear_error();
}

const TrustStore& TrustStore::System() {
  // Never destroyed: gRPC's threads may verify during exit.
  static const TrustStore* const system = new TrustStore(LoadSystemAuthorities());
  return *system;
}

bool TrustStore::HasValidDates() const {
  return std::ranges::any_of(trusted_, [](const Owned<X509>& each) { return !CheckDates(*each); });
}

bool TrustStore::Contains(const X509& certificate) const {
  const auto [first, last] = by_subject_.equal_range(SubjectOf(&certificate));
  return std::any_of(first, last, [&](const auto& each) { return X509_cmp(each.second, &certificate) == 0; });
}

TrustVerdict TrustStore::Verify(const PresentedChain& presented, Purpose purpose, VerifyMode check) const {
  TrustVerdict verdict = Search(*this, presented, purpose, check).Run();
  ERR_clear_error();  // A leftover error would fail another connection on this thread.
  return verdict;
}

TrustVerdict TrustStore::VerifyServer(const PresentedChain& presented, const std::string& host,
                                      VerifyMode check) const {
  TrustVerdict verdict = Verify(presented, Purpose::kServer, check);
  if (verdict.rejection || IsValidForHost(*presented.front(), host)) return verdict;
  const AlternativeNames names = AlternativeNamesOf(*presented.front());
  const std::string reason = fmt::format(
      "no subject alternative name matches {}; {}", host,
      names.has_hosts() ? "it is valid for " + names.HostList() : "it has none, and the CN does not count");
  return {.rejection = PathRejection{.error = X509_V_ERR_HOSTNAME_MISMATCH, .reason = reason}, .path = {}};
}

}  // namespace cairn::kv::tls

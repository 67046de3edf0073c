#include "kv/tls/certificate_directory.h"

#include <absl/strings/ascii.h>
#include <absl/strings/escaping.h>
#include <absl/strings/str_split.h>
#include <absl/strings/strip.h>
#include <fcntl.h>
#include <fmt/format.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <map>
#include <ranges>
#include <set>

#include "kv/tls/credentials.h"
#include "kv/tls/names.h"
#include "raft/base/errno_text.h"
#include "raft/base/space_need.h"
#include "raft/base/status.h"
#include "raft/base/unique_fd.h"

namespace cairn::kv::tls {
namespace {

constexpr int kAuthorityDays = 3650;
constexpr int kMaxDays = 36500;

using PairsByName = std::vector<std::pair<std::string, KeyPair>>;
using SerialsByName = std::map<std::string, std::set<std::string>>;

// Returns 0 or an errno.
int TryWrite(const std::string& path, const std::string& content, mode_t mode) {
  std::string temporary = path + ".XXXXXX";
  const UniqueFd fd(::mkstemp(temporary.data()));
  if (fd.valid()) errno = ENOSPC;  // A short write does not set errno.
  const bool written = fd.valid() && ::fchmod(fd.get(), mode) == 0 &&
                       ::write(fd.get(), content.data(), content.size()) == std::ssize(content) &&
                       ::fsync(fd.get()) == 0 && ::rename(temporary.c_str(), path.c_str()) == 0;
  const int error = written ? 0 : errno;
  if (fd.valid() && !written) ::unlink(temporary.c_str());
  return error;
}

absl::Status WriteWithMode(const std::string& path, const std::string& content, mode_t mode) {
  for (files::Attempts attempts(path, content.size(), files::Need::kOptional);;) {
    const int error = TryWrite(path, content, mode);
    if (error == 0) return absl::OkStatus();
    if (!attempts.Again(error))
      return absl::FailedPreconditionError(fmt::format("cannot write {}: {}", path, ErrnoText(error)));
  }
}

absl::Status CheckDirectoryAndDays(const std::string& directory, int days) {
  if (directory.empty()) return absl::InvalidArgumentError("the directory has no name");
  if (days >= 1 && days <= kMaxDays) return absl::OkStatus();
  return absl::InvalidArgumentError(
      fmt::format("a certificate is valid for 1 to {} days, not {}", kMaxDays, days));
}

absl::Status CheckPairName(const std::string& name) {
  const auto forbidden = [](unsigned char c) { return c == '/' || absl::ascii_iscntrl(c); };
  if (!name.empty() && name[0] != '.' && std::ranges::none_of(name, forbidden)) return absl::OkStatus();
  return absl::InvalidArgumentError(fmt::format(
      "'{}' cannot name a certificate's files: it is empty, starts with a dot, or has a slash or a "
      "control character",
      absl::CEscape(name)));
}

class PairFiles {
 public:
  explicit PairFiles(std::string directory) : directory_(std::move(directory)) {}

  [[nodiscard]] std::string Stem(const std::string& name) const {
    return fmt::format("{}/{}", directory_, name);
  }

  [[nodiscard]] absl::StatusOr<bool> Has(const std::string& name) const {
    std::error_code error;
    const bool has_certificate = std::filesystem::exists(Stem(name) + ".crt", error);
    if (has_certificate == std::filesystem::exists(Stem(name) + ".key", error)) return has_certificate;
    return absl::FailedPreconditionError(fmt::format(
        "only one of {0}.crt and {0}.key exists; bring back the other, or move it away", Stem(name)));
  }

  [[nodiscard]] absl::StatusOr<KeyPair> Read(const std::string& name) const {
    KeyPair pair;
    CAIRN_ASSIGN_OR_RETURN(pair.certificate, ReadTlsFile(Stem(name) + ".crt"));
    CAIRN_ASSIGN_OR_RETURN(pair.key, ReadTlsFile(Stem(name) + ".key"));
    return pair;
  }

  [[nodiscard]] absl::StatusOr<KeyPair> ReadAuthority() const {
    CAIRN_ASSIGN_OR_RETURN(const bool exists, Has("ca"));
    if (exists) return Read("ca");
    return absl::FailedPreconditionError(fmt::format(
        "{0}.crt and {0}.key do not exist; name the directory that `cert init` wrote", Stem("ca")));
  }

  [[nodiscard]] std::string ListPath() const { return Stem("ca") + ".crl"; }

  // Empty if there is none.
  [[nodiscard]] absl::StatusOr<std::string> ReadList() const {
    std::error_code error;
    if (!std::filesystem::exists(ListPath(), error) && !error) return "";
    CAIRN_ASSIGN_OR_RETURN(std::string text, ReadTlsFile(ListPath()));
    CAIRN_RETURN_IF_ERROR(Annotate(Revocations::Parse(text).status(), ListPath()));
    return text;
  }

  [[nodiscard]] absl::Status Revoke(const std::set<std::string>& serials, const KeyPair& authority) const {
    const UniqueFd lock = Lock();
    CAIRN_ASSIGN_OR_RETURN(const std::string before, ReadList());
    CAIRN_ASSIGN_OR_RETURN(const std::string after, ExtendRevocationList(before, serials, authority));
    return WriteWithMode(ListPath(), after, 0644);
  }

  [[nodiscard]] std::string RecordPath() const { return Stem("ca") + ".issued"; }

  // Each line has a serial number in hexadecimal, a space and a name. Empty if there is no record.
  [[nodiscard]] absl::StatusOr<SerialsByName> ReadRecord() const {
    SerialsByName record;
    std::error_code error;
    if (!std::filesystem::exists(RecordPath(), error) && !error) return record;
    CAIRN_ASSIGN_OR_RETURN(const std::string text, ReadTlsFile(RecordPath()));
    for (const absl::string_view line : absl::StrSplit(text, '\n', absl::SkipWhitespace())) {
      const std::pair<std::string, std::string> fields =
          absl::StrSplit(absl::StripSuffix(line, "\r"), absl::MaxSplits(' ', 1));
      const auto& [serial, name] = fields;
      if (serial.empty() || name.empty() || !std::ranges::all_of(serial, absl::ascii_isxdigit)) {
        return absl::FailedPreconditionError(
            RecordPath() + " is damaged: each line must have a hexadecimal serial number and a name");
      }
      record[name].insert(serial);
    }
    return record;
  }

  // Adds the certificates of `authority` that the record lacks, whichever program wrote them. A later copy
  // of one is left out, so that revoking the copy's name does not reach back to it.
  [[nodiscard]] absl::Status Record(const KeyPair& authority) const {
    const UniqueFd lock = Lock();
    CAIRN_ASSIGN_OR_RETURN(const SerialsByName before, ReadRecord());
    CAIRN_ASSIGN_OR_RETURN(const auto texts, ReadCertificates({}));
    const auto known = before | std::views::values | std::views::join | std::ranges::to<std::set>();
    SerialsByName record = before;
    for (const auto& [name, text] : texts) {
      const std::string serial = SerialOf(text);
      if (!known.contains(serial) && CheckPairName(name).ok() && CheckIssuedBy(text, authority).ok())
        record[name].insert(serial);
    }
    if (record == before) return absl::OkStatus();
    std::string lines;
    for (const auto& [name, serials] : record) {
      for (const std::string& serial : serials) lines += fmt::format("{} {}\n", serial, name);
    }
    return WriteWithMode(RecordPath(), lines, 0644);
  }

  // The text of every NAME.crt, by name. Those in `required` must be among them.
  [[nodiscard]] absl::StatusOr<std::map<std::string, std::string>> ReadCertificates(
      const std::vector<std::string>& required) const {
    std::map<std::string, std::string> texts;
    std::error_code error;
    for (std::filesystem::directory_iterator entry(directory_, error), end; !error && entry != end;
         entry.increment(error)) {
      std::error_code ignored;
      if (entry->path().extension() != ".crt" || !entry->is_regular_file(ignored)) continue;
      CAIRN_ASSIGN_OR_RETURN(texts[entry->path().stem()], ReadTlsFile(entry->path()));
    }
    if (error)
      return absl::FailedPreconditionError(fmt::format("cannot list {}: {}", directory_, error.message()));
    for (const std::string& name : required) {
      CAIRN_RETURN_IF_ERROR(CheckPairName(name));
      if (!texts.contains(name)) return absl::InvalidArgumentError(Stem(name) + ".crt does not exist");
    }
    return texts;
  }

  [[nodiscard]] absl::StatusOr<KeyPair> Issue(const CertificateRequest& request,
                                              const KeyPair& authority) const {
    absl::StatusOr<KeyPair> pair = IssueCertificate(request, &authority);
    if (!pair.ok())
      return Annotate(pair.status(), fmt::format("signing with {0}.crt and {0}.key", Stem("ca")));
    return pair;
  }

  [[nodiscard]] WrittenPaths Write(const PairsByName& pairs, const KeyPair& authority) const {
    CAIRN_RETURN_IF_ERROR(ReadRecord().status());  // No pair may be written that cannot be recorded.
    std::vector<std::string> written;
    for (const auto& [name, pair] : pairs) {
      CAIRN_RETURN_IF_ERROR(WriteKeyPair(Stem(name), pair));
      written.insert(written.end(), {Stem(name) + ".crt", Stem(name) + ".key"});
    }
    CAIRN_RETURN_IF_ERROR(Record(authority));
    return written;
  }

 private:
  // Of two changes to a file at once, one would be lost. A file system without locks has that risk.
  [[nodiscard]] UniqueFd Lock() const {
    UniqueFd lock(::open(directory_.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
    ::flock(lock.get(), LOCK_EX);
    return lock;
  }

  const std::string directory_;
};

}  // namespace

absl::Status WriteKeyPair(const std::string& stem, const KeyPair& pair) {
  std::error_code error;  // Ignored: the write below fails too.
  std::filesystem::create_directories(std::filesystem::path(stem).parent_path(), error);
  CAIRN_RETURN_IF_ERROR(WriteWithMode(stem + ".key", pair.key, 0600));
  return WriteWithMode(stem + ".crt", pair.certificate, 0644);
}

WrittenPaths WriteClusterCertificates(const std::string& directory, const std::vector<std::string>& hosts,
                                      int days) {
  using Use = CertificateRequest::Use;
  CAIRN_RETURN_IF_ERROR(CheckDirectoryAndDays(directory, days));
  if (hosts.empty()) return absl::InvalidArgumentError("no host is given");
  CAIRN_RETURN_IF_ERROR(CheckHosts(hosts));
  std::map<std::string, CertificateRequest> requests;
  requests["root"] = {.common_name = "root", .use = Use::kClient, .days = days};
  for (const std::string& host : hosts) {
    if (host == "ca" || host == "root")
      return absl::InvalidArgumentError(
          fmt::format("the file name '{}' is reserved; give the host's full name", host));
    requests[host] = {.common_name = std::string(kMemberCommonName),
                      .hosts = {host, "localhost", "127.0.0.1", "::1"},
                      .days = days};
  }

  const PairFiles files(directory);
  PairsByName missing;
  const CertificateRequest new_authority{
      .common_name = "cairn CA", .use = Use::kAuthority, .days = std::max(days, kAuthorityDays)};
  CAIRN_ASSIGN_OR_RETURN(const bool has_authority, files.Has("ca"));
  CAIRN_ASSIGN_OR_RETURN(const KeyPair authority,
                         has_authority ? files.Read("ca") : IssueCertificate(new_authority, nullptr));
  if (!has_authority) missing.emplace_back("ca", authority);
  for (const auto& [name, request] : requests) {
    CAIRN_ASSIGN_OR_RETURN(const bool exists, files.Has(name));
    if (exists && !has_authority) {
      return absl::FailedPreconditionError(fmt::format(
          "{}.crt exists without its CA, {}.crt; use another directory", files.Stem(name), files.Stem("ca")));
    }
    if (exists) continue;
    CAIRN_ASSIGN_OR_RETURN(KeyPair pair, files.Issue(request, authority));
    missing.emplace_back(name, std::move(pair));
  }
  CAIRN_ASSIGN_OR_RETURN(const std::string list, files.ReadList());
  CAIRN_ASSIGN_OR_RETURN(std::vector<std::string> written, files.Write(missing, authority));
  if (!list.empty()) return written;
  CAIRN_RETURN_IF_ERROR(files.Revoke({}, authority));
  written.push_back(files.ListPath());
  return written;
}

WrittenPaths WriteUserCertificate(const std::string& directory, const std::string& user,
                                  const std::vector<std::string>& hosts, int days) {
  CAIRN_RETURN_IF_ERROR(CheckDirectoryAndDays(directory, days));
  CAIRN_RETURN_IF_ERROR(CheckPairName(user));
  CAIRN_RETURN_IF_ERROR(CheckHosts(hosts));
  if (user == "ca") return absl::InvalidArgumentError(fmt::format("the file name '{}' is reserved", user));
  if (user == kMemberCommonName)
    return absl::InvalidArgumentError(
        fmt::format("'{}' is the name of members, and would open the peer port", user));
  const PairFiles files(directory);
  CAIRN_ASSIGN_OR_RETURN(const KeyPair authority, files.ReadAuthority());
  CAIRN_ASSIGN_OR_RETURN(const bool exists, files.Has(user));
  if (exists) {
    return absl::FailedPreconditionError(
        fmt::format("{}.crt exists; `cert renew` extends it unless it is revoked. For a new key, run `cert "
                    "revoke` and remove both files",
                    files.Stem(user)));
  }
  const CertificateRequest request{
      .common_name = user, .use = CertificateRequest::Use::kClient, .hosts = hosts, .days = days};
  CAIRN_ASSIGN_OR_RETURN(const KeyPair pair, files.Issue(request, authority));
  return files.Write({{user, pair}}, authority);
}

absl::StatusOr<Revoked> RevokeCertificates(const std::string& directory,
                                           const std::vector<std::string>& names, RevocationScope scope) {
  CAIRN_RETURN_IF_ERROR(CheckDirectoryAndDays(directory, kAuthorityDays));
  const PairFiles files(directory);
  CAIRN_ASSIGN_OR_RETURN(const KeyPair authority, files.ReadAuthority());
  CAIRN_ASSIGN_OR_RETURN(const auto texts, files.ReadCertificates({}));
  CAIRN_ASSIGN_OR_RETURN(SerialsByName record, files.ReadRecord());
  std::set<std::string> all;
  for (const std::string& name : names) {
    CAIRN_RETURN_IF_ERROR(CheckPairName(name));
    const std::string path = files.Stem(name) + ".crt";
    const auto present = texts.find(name);
    std::set<std::string>& serials = record[name];
    if (present != texts.end()) {
      CAIRN_RETURN_IF_ERROR(Annotate(CheckIssuedBy(present->second, authority), path));
      serials.insert(SerialOf(present->second));
      if (scope == RevocationScope::kReplaced) serials.erase(SerialOf(present->second));
    }
    if (serials.empty()) {
      return absl::InvalidArgumentError(fmt::format(
          "{} {}, and {} lists no earlier certificate of that name; to revoke a copy of one, put it into the "
          "directory and give its name",
          path, present == texts.end() ? "does not exist" : "is to stay valid", files.RecordPath()));
    }
    all.insert(serials.begin(), serials.end());
  }
  CAIRN_RETURN_IF_ERROR(files.Revoke(all, authority));
  return Revoked{.list_path = files.ListPath(), .certificates = all.size()};
}

WrittenPaths RenewCertificates(const std::string& directory, const std::vector<std::string>& names,
                               int days) {
  CAIRN_RETURN_IF_ERROR(CheckDirectoryAndDays(directory, days));
  const PairFiles files(directory);
  CAIRN_ASSIGN_OR_RETURN(KeyPair authority, files.ReadAuthority());
  CAIRN_ASSIGN_OR_RETURN(const auto texts, files.ReadCertificates(names));
  CAIRN_ASSIGN_OR_RETURN(const std::string list, files.ReadList());
  const Revocations revocations = Revocations::Parse(list).value_or(Revocations());

  std::map<std::string, std::string> renewed;  // Keyed by the old PEM text, so that copies stay identical.
  if (std::ranges::count(names, "ca") > 0) {
    const absl::StatusOr<std::string> text = RenewAuthority(authority, std::max(days, kAuthorityDays));
    if (!text.ok()) return Annotate(text.status(), files.Stem("ca") + ".crt");
    renewed[authority.certificate] = *text;
    authority.certificate = *text;
  }
  for (const auto& [name, old] : texts) {
    const bool named = std::ranges::count(names, name) > 0;
    if (name == "ca" || renewed.contains(old) || (!named && !names.empty())) continue;
    if (const auto chain = ParseCertificates(old); chain.ok() && revocations.HasSerialOf(*chain->front())) {
      if (!named) continue;
      return absl::FailedPreconditionError(
          fmt::format("{}.crt is revoked; remove it and its key, and issue a new pair", files.Stem(name)));
    }
    const absl::StatusOr<std::string> text = RenewCertificate(old, authority, days);
    if (absl::IsNotFound(text.status()) && !named) continue;
    if (!text.ok()) return Annotate(text.status(), fmt::format("renewing {}.crt", files.Stem(name)));
    renewed[old] = *text;
  }

  CAIRN_RETURN_IF_ERROR(files.Record(authority));
  std::vector<std::string> written;
  for (const auto& [name, old] : texts) {
    const auto text = renewed.find(old);
    if (text == renewed.end()) continue;
    CAIRN_RETURN_IF_ERROR(WriteWithMode(written.emplace_back(files.Stem(name) + ".crt"), text->second, 0644));
  }
  return written;
}

}  // namespace cairn::kv::tls

#include "kv/tls/pem.h"

#include <absl/strings/ascii.h>
#include <absl/strings/str_replace.h>
#include <absl/strings/str_split.h>
#include <fmt/format.h>
#include <openssl/err.h>
#include <openssl/pem.h>

#include <filesystem>
#include <fstream>
#include <sstream>

#include "raft/base/assert.h"
#include "raft/base/errno_text.h"

namespace cairn::tls {
namespace {

constexpr std::uintmax_t kMaxFileBytes = 16 << 20;

// OpenSSL silently skips a block that is indented or follows a byte order mark, as in concatenated files.
std::string Normalized(std::string_view pem) {
  const std::string text = absl::StrReplaceAll(
      {pem.data(), pem.size()}, {{"\xEF\xBB\xBF", ""}, {"----------BEGIN", "-----\n-----BEGIN"}});
  std::string lines;
  for (absl::string_view line : absl::StrSplit(text, absl::ByAnyChar("\r\n"), absl::SkipWhitespace())) {
    line = absl::StripAsciiWhitespace(line);
    lines.append(line.data(), line.size()).push_back('\n');
  }
  return lines;
}

// OpenSSL takes a first line that is cut short for a comment.
bool EndsInsideBeginLine(const std::string& lines) {
  const std::size_t last = lines.rfind("\n-");
  return last != std::string::npos && lines.compare(last + 1, 8, "-----END") != 0;
}

Owned<BIO> InputOf(std::string_view text) {
  return Owned<BIO>(BIO_new_mem_buf(text.empty() ? "" : text.data(), static_cast<int>(text.size())));
}

// Without this OpenSSL would prompt on the terminal.
int NoPassphrase(char* /*buffer*/, int /*size*/, int /*writing*/, void* /*argument*/) { return -1; }

template <typename T>
absl::StatusOr<std::vector<Owned<T>>> ParseBlocks(std::string_view pem, std::string_view what,
                                                  T* (*read)(BIO*, T**, pem_password_cb*, void*)) {
  const std::string lines = Normalized(pem);
  const Owned<BIO> input = InputOf(lines);
  ERR_clear_error();
  std::vector<Owned<T>> items;
  while (T* const item = read(input.get(), nullptr, &NoPassphrase, nullptr)) items.emplace_back(item);
  if (ERR_GET_REASON(ERR_peek_last_error()) != PEM_R_NO_START_LINE || EndsInsideBeginLine(lines)) {
    return absl::InvalidArgumentError(
        fmt::format("{} {} is truncated or damaged ({})", what, items.size() + 1, TakeOpenSslError()));
  }
  ERR_clear_error();
  if (items.empty())
    return absl::InvalidArgumentError(fmt::format("no {} in PEM form (ASCII or UTF-8)", what));
  return items;
}

template <typename Write>
std::string Written(const Write& write) {
  const Owned<BIO> output(BIO_new(BIO_s_mem()));
  const bool written = output != nullptr && write(output.get()) == 1;
  CAIRN_ASSERT(written, "writing PEM to memory: {}", TakeOpenSslError());
  char* data = nullptr;
  const auto size = static_cast<std::size_t>(BIO_get_mem_data(output.get(), &data));
  return {data, size};
}

}  // namespace

absl::StatusOr<std::string> ReadTlsFile(const std::string& path) {
  const auto failed = [&path](std::string_view why) {
    return absl::InvalidArgumentError(fmt::format("cannot read {}: {}", path, why));
  };
  std::error_code error;
  const std::uintmax_t size = std::filesystem::file_size(path, error);
  if (error) return failed(error.message());
  if (size > kMaxFileBytes) return failed("it is larger than 16 MiB");
  const std::ifstream file(path, std::ios::binary);
  if (!file) return failed(ErrnoText(errno));
  std::ostringstream content;
  content << file.rdbuf();
  return std::move(content).str();
}

absl::StatusOr<Certificates> ParseCertificates(std::string_view pem) {
  return ParseBlocks(pem, "certificate", &PEM_read_bio_X509);
}

absl::StatusOr<Owned<EVP_PKEY>> ParsePrivateKey(std::string_view pem) {
  const std::string lines = Normalized(pem);
  Owned<EVP_PKEY> key(PEM_read_bio_PrivateKey(InputOf(lines).get(), nullptr, &NoPassphrase, nullptr));
  ERR_clear_error();
  if (key != nullptr) return key;
  return absl::InvalidArgumentError(lines.find("ENCRYPTED") != std::string::npos
                                        ? "the private key is encrypted; remove its passphrase"
                                        : "no complete private key in PEM form (ASCII or UTF-8)");
}

absl::StatusOr<std::vector<Owned<X509_CRL>>> ParseRevocationLists(std::string_view pem_or_der) {
  const Owned<BIO> input = InputOf(pem_or_der);
  std::vector<Owned<X509_CRL>> lists;
  while (X509_CRL* const list = d2i_X509_CRL_bio(input.get(), nullptr)) {
    lists.emplace_back(list);
    if (BIO_eof(input.get()) != 0) return lists;
  }
  return ParseBlocks(pem_or_der, "revocation list", &PEM_read_bio_X509_CRL);
}

std::string ToPem(const X509& certificate) {
  return Written([&](BIO* out) { return PEM_write_bio_X509(out, &certificate); });
}

std::string ToPem(const EVP_PKEY& private_key) {
  return Written([&](BIO* out) {
    return PEM_write_bio_PrivateKey(out, &private_key, nullptr, nullptr, 0, nullptr, nullptr);
  });
}

}  // namespace cairn::tls

#include "kv/tls/pem.h"

#include <absl/strings/ascii.h>
#include <absl/strings/escaping.h>
#include <absl/strings/str_replace.h>
#include <absl/strings/str_split.h>
#include <fmt/format.h>
#include <openssl/err.h>
#include <openssl/pem.h>

#include <algorithm>
#include <optional>
#include <utility>

#include "raft/base/assert.h"
#include "raft/base/errno_text.h"
#include "raft/base/files.h"
#include "raft/base/saved_text.h"

namespace cairn::kv::tls {
namespace {

constexpr std::size_t kMaxFileBytes = 16 << 20;
constexpr std::string_view kPemBegin = "-----BEGIN ";
constexpr std::string_view kPemEnd = "-----END ";
constexpr std::string_view kPemDashes = "-----";

// Collects blocks from lines that have no white space around them.
class PemSplitter {
 public:
  void Add(std::string_view line) {
    if (line.starts_with(kPemBegin)) return Begin(line.substr(kPemBegin.size()));
    if (!open_) return;
    if (line.starts_with(kPemEnd)) return End(line.substr(kPemEnd.size()));
    if (base64_.empty() && line.contains(':')) {  // A header.
      open_->encrypted = open_->encrypted || line.ends_with("ENCRYPTED");
      return;
    }
    base64_ += line;
  }

  // `last_line` is what follows the last line break.
  PemText Finish(std::string_view last_line) && {
    // Dashes alone are a separator, not the start of a block.
    const bool ends_in_begin = last_line.size() > kPemDashes.size() && kPemBegin.starts_with(last_line);
    if (open_ || ends_in_begin) ++text_.damaged;
    return std::move(text_);
  }

 private:
  void Begin(std::string_view rest) {
    if (open_) ++text_.damaged;
    open_.reset();
    base64_.clear();
    if (!rest.ends_with(kPemDashes)) {
      ++text_.damaged;
      return;
    }
    rest.remove_suffix(kPemDashes.size());
    open_ = PemBlock{.label = std::string(rest), .der = "", .encrypted = rest.starts_with("ENCRYPTED")};
  }

  void End(std::string_view rest) {
    if (rest == open_->label + std::string(kPemDashes) && absl::Base64Unescape(base64_, &open_->der)) {
      text_.blocks.push_back(*std::move(open_));
    } else {
      ++text_.damaged;
    }
    open_.reset();
  }

  PemText text_;
  std::optional<PemBlock> open_;
  std::string base64_;
};

// Consumes one object from the front of `der`; null if there is none.
template <typename T>
Owned<T> TakeDer(std::string_view& der, T* (*decode)(T**, const unsigned char**, long)) {
  const auto* const start = reinterpret_cast<const unsigned char*>(der.data());
  const unsigned char* next = start;
  Owned<T> item(der.empty() ? nullptr : decode(nullptr, &next, static_cast<long>(der.size())));
  ERR_clear_error();
  if (item != nullptr) der.remove_prefix(static_cast<std::size_t>(next - start));
  return item;
}

absl::Status NoPemItem(std::string_view what, const PemText& text) {
  return absl::InvalidArgumentError(text.damaged > 0
                                        ? fmt::format("the {} is truncated or damaged", what)
                                        : fmt::format("no {} in PEM form (ASCII or UTF-8)", what));
}

template <typename Write>
std::string WriteToString(const Write& write) {
  const Owned<BIO> output(BIO_new(BIO_s_mem()));
  const bool written = output != nullptr && write(output.get()) == 1;
  CAIRN_ASSERT(written, "writing to memory: {}", TakeOpenSslError());
  char* data = nullptr;
  const auto size = static_cast<std::size_t>(BIO_get_mem_data(output.get(), &data));
  return {data, size};
}

}  // namespace

absl::StatusOr<std::string> ReadTlsFile(const std::string& path) {
  const files::FileHead file = files::ReadHead(path, kMaxFileBytes + 1);
  if (file.error == 0 && file.bytes.size() <= kMaxFileBytes) return file.bytes;
  const std::string why = file.error != 0 ? ErrnoText(file.error) : "it is larger than 16 MiB";
  return absl::InvalidArgumentError(fmt::format("cannot read {}: {}", path, why));
}

PemText SplitPem(std::string_view text) {
  // Concatenated files may have byte order marks, or no line break between them.
  const std::string lines = absl::StrReplaceAll(
      DecodeText(text).value_or(""), {{kByteOrderMark, ""}, {"----------BEGIN", "-----\n-----BEGIN"}});
  PemSplitter splitter;
  std::string_view line;
  for (absl::string_view raw : absl::StrSplit(lines, '\n')) {
    raw = absl::StripAsciiWhitespace(raw);
    line = {raw.data(), raw.size()};
    splitter.Add(line);
  }
  return std::move(splitter).Finish(line);
}

Owned<X509> ParseDerCertificate(std::string_view der) {
  Owned<X509> certificate = TakeDer(der, &d2i_X509);
  return der.empty() ? std::move(certificate) : nullptr;
}

absl::StatusOr<Certificates> ParseCertificates(std::string_view pem) {
  const PemText text = SplitPem(pem);
  Certificates certificates;
  for (const PemBlock& block : text.blocks) {
    if (!block.label.ends_with("CERTIFICATE")) continue;
    Owned<X509> certificate = ParseDerCertificate(block.der);
    if (certificate != nullptr) {
      certificates.push_back(std::move(certificate));
    } else if (block.label != "TRUSTED CERTIFICATE") {  // Skipped: its trust settings are unsupported.
      return absl::InvalidArgumentError(
          fmt::format("certificate {} is truncated or damaged", certificates.size() + 1));
    }
  }
  if (certificates.empty()) return NoPemItem("certificate", text);
  return certificates;
}

absl::StatusOr<Owned<EVP_PKEY>> ParsePrivateKey(std::string_view pem) {
  const PemText text = SplitPem(pem);
  const auto block = std::ranges::find_if(
      text.blocks, [](const PemBlock& each) { return each.label.ends_with("PRIVATE KEY"); });
  if (block == text.blocks.end()) return NoPemItem("private key", text);
  if (block->encrypted)
    return absl::InvalidArgumentError("the private key is encrypted; remove its passphrase");
  // As in Go, the content decides between PKCS #1, PKCS #8 and SEC 1, whatever the label says.
  std::string_view der = block->der;
  Owned<EVP_PKEY> key = TakeDer(der, &d2i_AutoPrivateKey);
  if (key == nullptr) return absl::InvalidArgumentError("the private key is damaged or in an unknown format");
  return key;
}

absl::StatusOr<std::vector<Owned<X509_CRL>>> ParseRevocationLists(std::string_view pem_or_der) {
  constexpr std::string_view kListEnd = "-----END X509 CRL-----";
  constexpr std::string_view kSpace = " \t\r\n";
  constexpr char kObjectIdTag = V_ASN1_OBJECT;  // Every list in DER form has this byte, and text does not.
  absl::Status damaged = absl::InvalidArgumentError("a revocation list is truncated or damaged");
  std::vector<Owned<X509_CRL>> lists;
  bool follows_der = false;
  for (std::string_view rest = pem_or_der; rest.find_first_not_of(kSpace) != std::string_view::npos;) {
    rest.remove_prefix(rest.find_first_not_of(kSpace));
    if (Owned<X509_CRL> list = TakeDer(rest, &d2i_X509_CRL)) {
      lists.push_back(std::move(list));
      follows_der = true;
      continue;
    }
    const std::size_t end = rest.find(kListEnd);
    if (std::exchange(follows_der, false) && end == std::string_view::npos) return damaged;
    const std::string_view pem = end == std::string_view::npos ? rest : rest.substr(0, end + kListEnd.size());
    const PemText text = SplitPem(pem);
    if (text.damaged > 0 || pem.contains(kObjectIdTag)) return damaged;
    for (const PemBlock& block : text.blocks) {
      if (block.label != "X509 CRL") continue;
      std::string_view der = block.der;
      if (lists.emplace_back(TakeDer(der, &d2i_X509_CRL)) == nullptr) return damaged;
    }
    rest.remove_prefix(pem.size());
  }
  if (lists.empty()) return absl::InvalidArgumentError("no revocation list in PEM or DER form");
  return lists;
}

std::string ToPem(const X509& certificate) {
  return WriteToString([&](BIO* out) { return PEM_write_bio_X509(out, &certificate); });
}

std::string ToDer(const X509_CRL& list) {
  return WriteToString([&](BIO* out) { return i2d_X509_CRL_bio(out, &list); });
}

std::string ToPem(const Certificates& certificates) {
  std::string pem;
  for (const Owned<X509>& certificate : certificates) pem += ToPem(*certificate);
  return pem;
}

std::string ToPem(const EVP_PKEY& private_key) {
  return WriteToString([&](BIO* out) {
    return PEM_write_bio_PrivateKey(out, &private_key, nullptr, nullptr, 0, nullptr, nullptr);
  });
}

}  // namespace cairn::kv::tls

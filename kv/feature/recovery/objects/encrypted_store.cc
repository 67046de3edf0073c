#include "kv/feature/recovery/objects/encrypted_store.h"

#include <absl/strings/ascii.h>
#include <absl/strings/escaping.h>
#include <fmt/format.h>
#include <sodium.h>

#include <algorithm>
#include <utility>

#include "kv/config/settings_text.h"
#include "kv/config/urls.h"
#include "raft/base/status.h"
#include "raft/utf8/utf8.h"

namespace cairn::kv::recovery {
namespace {

constexpr std::size_t kKeyBytes = 32;

// Returns nothing if the text is neither hex nor base64.
std::string DecodeKeyText(std::string_view bytes) {
  std::string text;
  for (const std::string& line : TextLines(bytes).value_or(std::vector<std::string>()))
    text += TrimQuotes(std::string_view(line).substr(0, line.find('#')));
  std::string hex = text.substr(text.starts_with("0x") ? 2 : 0);
  std::erase(hex, ' ');
  if (std::ranges::all_of(hex, absl::ascii_isxdigit))
    return hex.size() % 2 == 0 ? absl::HexStringToBytes(hex) : "";
  // Words in one case are a passphrase, although they decode.
  if (!IsAlphanumericOr(text, "+/-_=") || std::ranges::none_of(text, absl::ascii_isupper)) return "";
  std::string decoded;
  return absl::Base64Unescape(text, &decoded) || absl::WebSafeBase64Unescape(text, &decoded) ? decoded : "";
}

}  // namespace

absl::StatusOr<ObjectKey> ParseObjectKey(std::string_view bytes) {
  std::string material = DecodeKeyText(bytes);
  if (material.size() < kKeyBytes && bytes.size() % kKeyBytes == 0 && !IsUtf8(bytes)) material = bytes;
  if (material.size() < kKeyBytes) {
    return absl::InvalidArgumentError(fmt::format(
        "{}; a key is 32 random bytes, raw, in hex or in base64, as from `openssl rand -hex 32`",
        material.empty() ? "found no key" : fmt::format("the key has only {} bytes", material.size())));
  }
  if (sodium_init() < 0) return absl::InternalError("libsodium could not start");
  std::array<unsigned char, 40> digest;
  crypto_generichash(digest.data(), digest.size(), reinterpret_cast<const unsigned char*>(material.data()),
                     material.size(), nullptr, 0);
  ObjectKey key{.id = {digest.begin() + kKeyBytes, digest.end()}};
  std::copy_n(digest.begin(), kKeyBytes, key.secret.begin());
  return key;
}

absl::StatusOr<ObjectKey> ReadObjectKey(const std::string& path) {
  const absl::StatusOr<std::string> bytes = ReadSettingsFile(path);
  if (!bytes.ok() && (path.ends_with('=') || !path.starts_with('/')) && ParseObjectKey(path).ok())
    return absl::InvalidArgumentError(
        "cannot open the key file, whose name looks like a key: pass the path of a file");
  if (!bytes.ok()) return absl::InvalidArgumentError(fmt::format("key file: {}", MessageOf(bytes.status())));
  absl::StatusOr<ObjectKey> key = ParseObjectKey(*bytes);
  return key.ok() ? key : Annotate(key.status(), "key file " + path);
}

absl::StatusOr<std::optional<ObjectKey>> ReadOptionalKey(const std::string& path) {
  if (path.empty()) return std::nullopt;
  return ReadObjectKey(path);
}

namespace {

constexpr std::string_view kEncryptedMagic = "CAIRNXC1";
constexpr std::size_t kKeyIdBytes = 8;
constexpr std::size_t kPreambleBytes = kEncryptedMagic.size() + 2 * kKeyIdBytes;
constexpr std::size_t kEncryptedHeaderBytes =
    kPreambleBytes + crypto_secretstream_xchacha20poly1305_HEADERBYTES;
constexpr std::size_t kChunkBytes = 64 << 10;
constexpr std::size_t kChunkOverhead = crypto_secretstream_xchacha20poly1305_ABYTES;
constexpr unsigned char kFinalTag = crypto_secretstream_xchacha20poly1305_TAG_FINAL;

unsigned char* Writable(std::string& bytes) { return reinterpret_cast<unsigned char*>(bytes.data()); }
const unsigned char* Readable(std::string_view bytes) {
  return reinterpret_cast<const unsigned char*>(bytes.data());
}

// The ID is stored twice, so that damage is not reported as a wrong key.
std::string Preamble(std::string_view key_id) {
  return fmt::format("{}{}{}", kEncryptedMagic, key_id, key_id);
}

class EncryptingWriter final : public ObjectWriter {
 public:
  EncryptingWriter(std::unique_ptr<ObjectWriter> inner, std::string name)
      : inner_(std::move(inner)), name_(std::move(name)) {}

  absl::Status Start(const ObjectKey& key) {
    std::string header = Preamble(key.id);
    header.resize(kEncryptedHeaderBytes);
    crypto_secretstream_xchacha20poly1305_init_push(&state_, Writable(header) + kPreambleBytes,
                                                    key.secret.data());
    return inner_->Append(header);
  }

  absl::Status Append(std::string_view bytes) override {
    while (!bytes.empty()) {
      const std::string_view piece = bytes.substr(0, kChunkBytes - chunk_.size());
      chunk_ += piece;
      bytes.remove_prefix(piece.size());
      if (chunk_.size() == kChunkBytes)
        CAIRN_RETURN_IF_ERROR(Push(crypto_secretstream_xchacha20poly1305_TAG_MESSAGE));
    }
    return absl::OkStatus();
  }

  absl::Status Commit() override {
    CAIRN_RETURN_IF_ERROR(Push(kFinalTag));
    return inner_->Commit();
  }

 private:
  absl::Status Push(unsigned char tag) {
    std::string sealed(chunk_.size() + kChunkOverhead, '\0');
    crypto_secretstream_xchacha20poly1305_push(&state_, Writable(sealed), nullptr, Readable(chunk_),
                                               chunk_.size(), Readable(name_), name_.size(), tag);
    chunk_.clear();
    return inner_->Append(sealed);
  }

  const std::unique_ptr<ObjectWriter> inner_;
  const std::string name_;
  crypto_secretstream_xchacha20poly1305_state state_ = {};
  std::string chunk_;
};

class DecryptingReader final : public ObjectReader {
 public:
  DecryptingReader(std::unique_ptr<ObjectReader> inner, std::string authenticated, std::string name)
      : inner_(std::move(inner)), authenticated_(std::move(authenticated)), name_(std::move(name)) {}

  absl::Status Start(const std::optional<ObjectKey>& key) {
    CAIRN_ASSIGN_OR_RETURN(const std::string_view header, Take(kEncryptedHeaderBytes));
    encrypted_ = IsEncrypted(header);
    if (!key)
      return encrypted_ ? absl::FailedPreconditionError(name_ + " is encrypted: set --archive-key-file")
                        : absl::OkStatus();
    CAIRN_RETURN_IF_ERROR(CheckHeader(header, key->id));
    crypto_secretstream_xchacha20poly1305_init_pull(&state_, Readable(header) + kPreambleBytes,
                                                    key->secret.data());
    return absl::OkStatus();
  }

  absl::StatusOr<std::string> Next() override {
    if (!encrypted_) return buffer_.empty() ? inner_->Next() : std::exchange(buffer_, {});
    if (finished_) return std::string();
    // The final chunk is never full, so bytes after it fail its authentication.
    CAIRN_ASSIGN_OR_RETURN(const std::string_view sealed, Take(kChunkBytes + kChunkOverhead));
    if (sealed.size() < kChunkOverhead) return Truncated(offset_ + sealed.size());
    std::string chunk(sealed.size() - kChunkOverhead, '\0');
    unsigned char tag = 0;
    if (crypto_secretstream_xchacha20poly1305_pull(&state_, Writable(chunk), nullptr, &tag, Readable(sealed),
                                                   sealed.size(), Readable(authenticated_),
                                                   authenticated_.size()) != 0) {
      return absl::DataLossError(fmt::format(
          "{} is damaged{}{}: the chunk at byte {} fails authentication", name_,
          chunk.size() < kChunkBytes ? " or truncated" : "",
          offset_ == kEncryptedHeaderBytes && name_ == authenticated_ ? ", or was renamed" : "", offset_));
    }
    offset_ += sealed.size();
    finished_ = tag == kFinalTag;
    return chunk;
  }

 private:
  absl::Status CheckHeader(std::string_view header, const std::string& key_id) const {
    const bool blank = header.find_first_not_of('\0') == std::string_view::npos;
    if (!encrypted_ && !blank && !kEncryptedMagic.starts_with(header) && !header.contains(key_id))
      return absl::FailedPreconditionError(name_ + " is not encrypted, but --archive-key-file is set");
    if (header.size() < kEncryptedHeaderBytes) return Truncated(header.size());
    const std::string id(header.substr(kEncryptedMagic.size(), kKeyIdBytes));
    if (!header.starts_with(Preamble(id))) return absl::DataLossError(name_ + " has a damaged header");
    if (id == key_id) return absl::OkStatus();
    return absl::FailedPreconditionError(
        fmt::format("wrong key: {} needs the key with ID {}, and --archive-key-file has ID {}", name_,
                    absl::BytesToHexString(id), absl::BytesToHexString(key_id)));
  }

  absl::Status Truncated(std::uint64_t size) const {
    return absl::DataLossError(fmt::format("{} is truncated at byte {}", name_, size));
  }

  // Returns fewer bytes only at the end. The view is valid until the next call.
  absl::StatusOr<std::string_view> Take(std::size_t bytes) {
    while (buffer_.size() - taken_ < bytes) {
      CAIRN_ASSIGN_OR_RETURN(const std::string piece, inner_->Next());
      if (piece.empty()) break;
      buffer_.erase(0, std::exchange(taken_, 0));
      buffer_ += piece;
    }
    const std::string_view view = std::string_view(buffer_).substr(taken_, bytes);
    taken_ += view.size();
    return view;
  }

  const std::unique_ptr<ObjectReader> inner_;
  const std::string authenticated_;
  const std::string name_;
  crypto_secretstream_xchacha20poly1305_state state_ = {};
  std::string buffer_;
  std::size_t taken_ = 0;
  std::uint64_t offset_ = kEncryptedHeaderBytes;
  bool encrypted_ = false;
  bool finished_ = false;
};

absl::Status CheckObjectName(const std::string& name) {
  return IsObjectName(name) ? absl::OkStatus()
                            : absl::InvalidArgumentError("invalid object name: " + absl::CHexEscape(name));
}

class EncryptedStore final : public ObjectStore {
 public:
  EncryptedStore(std::unique_ptr<ObjectStore> inner, std::optional<ObjectKey> key)
      : inner_(std::move(inner)), key_(std::move(key)) {}

  absl::StatusOr<std::unique_ptr<ObjectWriter>> Write(const std::string& name,
                                                      std::uint64_t expected_bytes) override {
    CAIRN_RETURN_IF_ERROR(CheckObjectName(name));
    CAIRN_ASSIGN_OR_RETURN(auto stored, inner_->Write(name, expected_bytes));
    return Encrypting(std::move(stored), name, key_);
  }

  absl::StatusOr<std::unique_ptr<ObjectReader>> Read(const std::string& name) override {
    CAIRN_RETURN_IF_ERROR(CheckObjectName(name));
    CAIRN_ASSIGN_OR_RETURN(auto stored, inner_->Read(name));
    return Decrypting(std::move(stored), name, name, key_);
  }

  absl::Status Delete(const std::string& name) override {
    CAIRN_RETURN_IF_ERROR(CheckObjectName(name));
    return inner_->Delete(name);
  }

  absl::Status DeleteAll(const std::vector<std::string>& names) override {
    for (const std::string& name : names) CAIRN_RETURN_IF_ERROR(CheckObjectName(name));
    return inner_->DeleteAll(names);
  }

  absl::StatusOr<std::vector<ObjectInfo>> ListAll(const std::string& prefix) override {
    return inner_->ListAll(prefix);
  }
  absl::StatusOr<std::vector<std::string>> ListFolders(const std::string& folder) override {
    return inner_->ListFolders(folder);
  }
  absl::Status DiscardUnfinished(const std::string& folder, absl::Time before) override {
    return inner_->DiscardUnfinished(folder, before);
  }
  void Cancel() override { inner_->Cancel(); }
  [[nodiscard]] std::size_t read_ahead() const override { return inner_->read_ahead(); }

 private:
  const std::unique_ptr<ObjectStore> inner_;
  const std::optional<ObjectKey> key_;
};

}  // namespace

absl::StatusOr<std::unique_ptr<ObjectWriter>> Encrypting(std::unique_ptr<ObjectWriter> inner,
                                                         const std::string& name,
                                                         const std::optional<ObjectKey>& key) {
  if (!key) return inner;
  auto writer = std::make_unique<EncryptingWriter>(std::move(inner), name);
  CAIRN_RETURN_IF_ERROR(writer->Start(*key));
  return writer;
}

absl::StatusOr<std::unique_ptr<ObjectReader>> Decrypting(std::unique_ptr<ObjectReader> inner,
                                                         const std::string& name, const std::string& label,
                                                         const std::optional<ObjectKey>& key) {
  auto reader = std::make_unique<DecryptingReader>(std::move(inner), name, label);
  CAIRN_RETURN_IF_ERROR(reader->Start(key));
  return reader;
}

bool IsEncrypted(std::string_view first_bytes) { return first_bytes.starts_with(kEncryptedMagic); }

std::unique_ptr<ObjectStore> WithEncryption(std::unique_ptr<ObjectStore> inner,
                                            std::optional<ObjectKey> key) {
  return std::make_unique<EncryptedStore>(std::move(inner), std::move(key));
}

}  // namespace cairn::kv::recovery

#include "kv/feature/recovery/objects/s3/aws_signature.h"

#include <absl/strings/ascii.h>
#include <absl/strings/escaping.h>
#include <fmt/format.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>

#include <algorithm>
#include <array>

namespace cairn::kv::recovery::s3 {
namespace {

std::string DigestOf(std::string_view bytes, const EVP_MD* algorithm) {
  std::array<unsigned char, EVP_MAX_MD_SIZE> digest;
  unsigned size = 0;
  if (EVP_Digest(bytes.data(), bytes.size(), digest.data(), &size, algorithm, nullptr) != 1)
    ERR_clear_error();
  return {digest.begin(), digest.begin() + size};
}

std::string HexSha256(std::string_view bytes) {
  return absl::BytesToHexString(DigestOf(bytes, EVP_sha256()));
}

std::string HmacSha256(std::string_view key, std::string_view text) {
  std::array<unsigned char, EVP_MAX_MD_SIZE> digest;
  unsigned size = 0;
  if (HMAC(EVP_sha256(), key.data(), static_cast<int>(key.size()),
           reinterpret_cast<const unsigned char*>(text.data()), text.size(), digest.data(), &size) == nullptr)
    ERR_clear_error();
  return {digest.begin(), digest.begin() + size};
}

// Without a default port, which a proxy might remove.
std::string_view HostHeaderOf(std::string_view origin) {
  const std::string_view port = origin.starts_with("https:") ? ":443" : ":80";
  if (origin.ends_with(port)) origin.remove_suffix(port.size());
  return origin.substr(origin.find("://") + 3);
}

}  // namespace

void SignRequest(HttpClientRequest& request, const AwsCredentials& credentials, const std::string& region,
                 absl::Time now) {
  const std::string_view url = request.url;
  const std::size_t path = url.find('/', url.find("://") + 3);
  const std::size_t query = std::min(url.find('?'), url.size());
  const std::string time = absl::FormatTime("%Y%m%dT%H%M%SZ", now, absl::UTCTimeZone());
  const std::string date = time.substr(0, time.find('T'));
  const std::string payload = HexSha256(request.body);
  request.headers["host"] = HostHeaderOf(url.substr(0, path));
  request.headers["x-amz-content-sha256"] = payload;
  request.headers["x-amz-date"] = time;
  if (!credentials.token.empty()) request.headers["x-amz-security-token"] = credentials.token;

  std::string names;
  std::string lines;
  for (const auto& [name, value] : request.headers) {
    std::string trimmed = value;
    absl::RemoveExtraAsciiWhitespace(&trimmed);
    names += fmt::format("{}{}", names.empty() ? "" : ";", name);
    lines += fmt::format("{}:{}\n", name, trimmed);
  }
  const std::string canonical =
      fmt::format("{}\n{}\n{}\n{}\n{}\n{}", request.method, url.substr(path, query - path),
                  url.substr(std::min(query + 1, url.size())), lines, names, payload);
  const std::string scope = fmt::format("{}/{}/s3/aws4_request", date, region);
  const std::string text = fmt::format("AWS4-HMAC-SHA256\n{}\n{}\n{}", time, scope, HexSha256(canonical));
  std::string key = fmt::format("AWS4{}", credentials.secret);
  for (const char* part : {date.c_str(), region.c_str(), "s3", "aws4_request"}) key = HmacSha256(key, part);
  request.headers["authorization"] =
      fmt::format("AWS4-HMAC-SHA256 Credential={}/{}, SignedHeaders={}, Signature={}", credentials.key_id,
                  scope, names, absl::BytesToHexString(HmacSha256(key, text)));
}

std::string ContentMd5(std::string_view body) { return absl::Base64Escape(DigestOf(body, EVP_md5())); }

}  // namespace cairn::kv::recovery::s3

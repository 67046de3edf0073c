#include "kv/config/urls.h"

#include <absl/strings/ascii.h>
#include <absl/strings/escaping.h>
#include <absl/strings/str_split.h>
#include <fmt/format.h>
#include <netdb.h>

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "kv/config/settings_text.h"
#include "raft/base/status.h"
#include "raft/base/url.h"

namespace cairn::kv {
namespace {

// Returns each address as the bytes of a sockaddr.
std::set<std::string> AddressesOf(const std::string& host) {
  addrinfo* found = nullptr;
  const addrinfo any{};
  if (::getaddrinfo(host.c_str(), nullptr, &any, &found) != 0) return {};
  std::set<std::string> addresses;
  for (const addrinfo* each = found; each != nullptr; each = each->ai_next) {
    addresses.emplace(reinterpret_cast<const char*>(each->ai_addr), each->ai_addrlen);
  }
  ::freeaddrinfo(found);
  return addresses;
}

}  // namespace

std::vector<std::string> SplitAtCommas(std::string_view text) {
  std::vector<std::string> parts = absl::StrSplit(std::string(text), ',', absl::SkipWhitespace());
  for (std::string& part : parts) absl::StripAsciiWhitespace(&part);
  return parts;
}

absl::StatusOr<Url> ParseUrl(std::string_view text) {
  const auto wrong = [&](std::string_view why) {
    return absl::InvalidArgumentError(fmt::format("'{}' is not usable as a URL: {}", text, why));
  };
  const std::optional<UrlParts> parts = SplitUrl(text);
  if (!parts) return wrong("it should look like http://host:port");
  const std::string scheme = absl::AsciiStrToLower(std::string(parts->scheme));
  const std::string normalized = fmt::format("{}://{}", scheme, parts->rest);
  const bool tls = scheme.ends_with('s');
  if (parts->rest.contains("://")) return wrong("separate URLs with commas");
  if (scheme == "unix" || scheme == "unixs") {
    if (parts->rest.empty()) return wrong("the path of the socket is missing");
    return Url{.host = "localhost", .text = normalized, .tls = tls, .path = std::string(parts->rest)};
  }
  if (scheme != "http" && scheme != "https") return wrong("the scheme must be http, https, unix or unixs");
  if (parts->has_path) return wrong("it must not have a path");
  if (!parts->port_text || parts->port_text->ends_with(']')) return wrong("the port is missing");
  if (!parts->bracketed && parts->host.contains(':')) return wrong("an IPv6 address stands in brackets");
  if (std::ranges::any_of(parts->host, [](unsigned char c) { return c == ' ' || absl::ascii_iscntrl(c); }))
    return wrong("the host has a space or a control character");
  if (!parts->port) return wrong("the port is not a number up to 65535");
  return Url{.host = std::string(parts->host), .port = *parts->port, .text = normalized, .tls = tls};
}

absl::StatusOr<std::vector<Url>> ParseUrls(std::string_view text) {
  std::vector<Url> urls;
  for (const std::string& part : SplitAtCommas(text)) {
    CAIRN_ASSIGN_OR_RETURN(Url url, ParseUrl(part));
    if (!std::ranges::contains(urls, url)) urls.push_back(std::move(url));
  }
  if (urls.empty()) return absl::InvalidArgumentError("the list has no URL");
  return urls;
}

bool HasAddress(const std::string& host) { return !AddressesOf(host).empty(); }

bool IsSameEndpoint(const Url& a, const Url& b) {
  if (a.tls != b.tls || a.port != b.port || a.path != b.path) return false;
  if (a.host == b.host) return true;
  const std::set<std::string> of_a = AddressesOf(a.host);
  return std::ranges::any_of(AddressesOf(b.host),
                             [&](const std::string& address) { return of_a.contains(address); });
}

std::vector<std::string> TextsOf(const std::vector<Url>& urls) {
  std::vector<std::string> texts;
  texts.reserve(urls.size());
  for (const Url& url : urls) texts.push_back(url.text);
  return texts;
}

absl::StatusOr<std::vector<ClusterEntry>> ParseInitialCluster(std::string_view text) {
  std::map<std::string, std::set<std::string>, std::less<>> members;
  std::map<std::string, std::string, std::less<>> owner_of;
  for (const std::string& part : SplitAtCommas(text)) {
    const std::size_t equals = part.find('=');
    if (equals == std::string_view::npos) {
      return absl::InvalidArgumentError(
          fmt::format("'{}' in --initial-cluster should look like name=http://host:port", part));
    }
    const std::string name(part.substr(0, equals));
    absl::StatusOr<Url> url = ParseUrl(part.substr(equals + 1));
    if (!url.ok()) return Annotate(url.status(), "--initial-cluster");
    const auto [owner, is_new] = owner_of.emplace(url->text, name);
    if (!is_new && owner->second != name) {
      return absl::InvalidArgumentError(
          fmt::format("--initial-cluster gives {} to both {} and {}", url->text, owner->second, name));
    }
    members[name].insert(url->text);
  }
  std::vector<ClusterEntry> entries;
  for (auto& [name, urls] : members) entries.push_back({.name = name, .urls = {urls.begin(), urls.end()}});
  return entries;
}

namespace {

absl::StatusOr<ObjectUrl> ParseFileUrl(std::string_view rest) {
  if (rest.starts_with("localhost/")) rest.remove_prefix(rest.find('/'));
  if (!rest.starts_with('/'))
    return absl::InvalidArgumentError("a file URL has three slashes, as in file:///mnt/backup");
  ObjectUrl url;
  while (!rest.empty()) {
    const bool escape =
        rest.size() >= 3 && rest[0] == '%' && absl::ascii_isxdigit(rest[1]) && absl::ascii_isxdigit(rest[2]);
    url.path += escape ? absl::HexStringToBytes({&rest[1], 2})[0] : rest[0];
    rest.remove_prefix(escape ? 3 : 1);
  }
  if (HasControlCharacter(url.path)) return absl::InvalidArgumentError("the URL has a control character");
  return url;
}

absl::StatusOr<ObjectUrl> ParseBucketUrl(std::string_view rest) {
  ObjectUrl url{.bucket = std::string(rest.substr(0, rest.find('/'))), .path = ""};
  if (!IsObjectName(url.bucket) || !IsAlphanumericOr(url.bucket, ".-_") || rest.contains('?')) {
    return absl::InvalidArgumentError(
        "an S3 URL is s3://BUCKET/PREFIX; the server, region and credentials come from AWS_ENDPOINT_URL and "
        "the other AWS_* variables");
  }
  const std::vector<std::string> parts =
      absl::StrSplit(std::string(rest.substr(url.bucket.size())), '/', absl::SkipEmpty());
  for (const std::string& part : parts) {
    if (part == "." || part == "..")
      return absl::InvalidArgumentError("an S3 prefix cannot have . or .. as a part");
    url.path += part + "/";
  }
  return url;
}

}  // namespace

absl::StatusOr<ObjectUrl> ParseObjectUrl(std::string_view text) {
  text = TrimQuotes(text);
  if (HasControlCharacter(text)) return absl::InvalidArgumentError("the URL has a control character");
  if (const std::optional<UrlParts> parts = SplitUrl(text)) {
    const std::string scheme = absl::AsciiStrToLower(std::string(parts->scheme));
    if (scheme == "s3") return ParseBucketUrl(parts->rest);
    if (scheme == "file") return ParseFileUrl(parts->rest);
  } else if (text.starts_with("file:")) {
    return ParseFileUrl(text.substr(5));
  } else if (!text.empty() && text.find(':') >= text.find('/') && !text.starts_with("s3//")) {
    // A mistyped URL must not become a local directory.
    return ObjectUrl{.bucket = "", .path = std::string(text)};
  }
  return absl::InvalidArgumentError(
      "the destination must be s3://BUCKET/PREFIX, file:///PATH or a path; for an S3-compatible server, also "
      "set AWS_ENDPOINT_URL");
}

bool IsObjectName(std::string_view name) {
  const std::string path = "/" + std::string(name) + "/";
  return !path.contains("//") && !path.contains("/.") && !HasControlCharacter(name);
}

}  // namespace cairn::kv

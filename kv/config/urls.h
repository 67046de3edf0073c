#pragma once

#include <absl/status/statusor.h>

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace cairn::kv {

// A listen or advertise URL: http://host:port, https://host:port, unix://path or unixs://path.
struct Url {
  std::string host;  // Without the brackets of an IPv6 address; may be empty when listening.
  std::uint16_t port = 0;
  std::string text;  // As given, but with a lower-case scheme.
  bool tls = false;
  std::string path{};  // Set for a unix socket, whose host is "localhost".

  // Whether the host means all interfaces, and so cannot be advertised.
  [[nodiscard]] bool IsWildcard() const { return host.empty() || host == "0.0.0.0" || host == "::"; }

  friend bool operator==(const Url&, const Url&) = default;
};

absl::StatusOr<Url> ParseUrl(std::string_view text);

// Trims white space around entries and drops empty ones.
std::vector<std::string> SplitAtCommas(std::string_view text);

// Comma-separated, at least one. Empty entries and repetitions are dropped.
absl::StatusOr<std::vector<Url>> ParseUrls(std::string_view text);

// May block on a DNS lookup.
bool HasAddress(const std::string& host);

// Whether both URLs reach the same listener. May block on DNS lookups.
bool IsSameEndpoint(const Url& a, const Url& b);

std::vector<std::string> TextsOf(const std::vector<Url>& urls);

// A member as --initial-cluster names it.
struct ClusterEntry {
  std::string name;
  std::vector<std::string> urls;  // Sorted.

  friend bool operator==(const ClusterEntry&, const ClusterEntry&) = default;
};

// Parses NAME=URL,... and sorts by name. A repeated name has several URLs; a URL belongs to one member. A
// member that has never started has an empty name, as 'member add' prints it.
absl::StatusOr<std::vector<ClusterEntry>> ParseInitialCluster(std::string_view text);

struct ObjectUrl {
  std::string bucket;  // Empty for a directory.
  std::string path;    // The directory, or the prefix in the bucket, which is empty or ends with a slash.
};

// Errors do not repeat the text, which may have a password.
absl::StatusOr<ObjectUrl> ParseObjectUrl(std::string_view text);

// See ObjectStore.
bool IsObjectName(std::string_view name);

}  // namespace cairn::kv

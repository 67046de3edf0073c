#pragma once

#include <absl/status/statusor.h>

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "kv/config/urls.h"

namespace cairn::kv {

// Looks up _SERVICE-ssl[-SUFFIX]._tcp.DOMAIN for https:// URLs, then _SERVICE[-SUFFIX]._tcp.DOMAIN for
// http:// URLs. Fails only if neither has a record. Blocks within the timeouts of resolv.conf.
absl::StatusOr<std::vector<Url>> LookUpSrvUrls(std::string_view service, std::string_view suffix,
                                               std::string_view domain);

// Returns the SRV records of a DNS response as host:port, by priority. Exposed for testing.
absl::StatusOr<std::vector<std::string>> ParseSrvResponse(std::span<const unsigned char> response);

}  // namespace cairn::kv

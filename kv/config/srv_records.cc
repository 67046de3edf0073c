#include "kv/config/srv_records.h"

#include <fmt/format.h>
#include <netdb.h>
#include <resolv.h>

#include <algorithm>
#include <array>
#include <map>

#include "kv/config/settings_text.h"
#include "raft/base/join_text.h"
#include "raft/base/status.h"

namespace cairn::kv {
namespace {

// An SRV record holds priority, weight and port, of two bytes each, and then the target (RFC 2782).
constexpr int kSrvPortOffset = 4;
constexpr int kSrvTargetOffset = 6;

// The root, which means "no such service", is not a host name.
bool IsHostName(std::string_view name) { return !name.empty() && IsAlphanumericOr(name, "-_."); }

absl::StatusOr<std::vector<std::string>> QuerySrv(const std::string& name) {
  struct __res_state resolver = {};
  if (res_ninit(&resolver) != 0) return absl::UnavailableError("cannot read the resolver's configuration");
  std::vector<unsigned char> response(NS_MAXMSG);
  const int size = res_nsearch(&resolver, name.c_str(), ns_c_in, ns_t_srv, response.data(), NS_MAXMSG);
  const int error = resolver.res_h_errno;
  res_nclose(&resolver);
  if (size >= 0)
    return ParseSrvResponse({response.data(), std::min(response.size(), static_cast<std::size_t>(size))});
  if (error == HOST_NOT_FOUND || error == NO_DATA) return absl::NotFoundError("no SRV record");
  return absl::UnavailableError(error == TRY_AGAIN ? "the name server failed or did not respond"
                                                   : "the name is invalid, or the name server rejected it");
}

}  // namespace

absl::StatusOr<std::vector<std::string>> ParseSrvResponse(std::span<const unsigned char> response) {
  const auto malformed = [] { return absl::DataLossError("the name server's response is malformed"); };
  ns_msg message{};
  if (ns_initparse(response.data(), static_cast<int>(response.size()), &message) != 0) return malformed();
  std::multimap<unsigned, std::string> by_priority;
  for (int i = 0; i < ns_msg_count(message, ns_s_an); ++i) {
    ns_rr record{};
    if (ns_parserr(&message, ns_s_an, i, &record) != 0) return malformed();
    if (record.type != ns_t_srv) continue;
    std::array<char, NS_MAXDNAME> target{};
    if (record.rdlength <= kSrvTargetOffset ||
        dn_expand(ns_msg_base(message), ns_msg_end(message), record.rdata + kSrvTargetOffset, target.data(),
                  NS_MAXDNAME) < 0)
      return malformed();
    if (!IsHostName(target.data())) continue;
    by_priority.emplace(ns_get16(record.rdata),
                        fmt::format("{}:{}", target.data(), ns_get16(record.rdata + kSrvPortOffset)));
  }
  if (by_priority.empty()) return absl::NotFoundError("no SRV record names a host");
  std::vector<std::string> addresses;
  for (auto& [priority, address] : by_priority) addresses.push_back(std::move(address));
  return addresses;
}

absl::StatusOr<std::vector<Url>> LookUpSrvUrls(std::string_view service, std::string_view suffix,
                                               std::string_view domain) {
  std::string urls;
  std::vector<std::string> failures;
  for (const auto& [scheme, variant] : {std::pair{"https", "-ssl"}, {"http", ""}}) {
    const std::string name =
        fmt::format("_{}{}{}{}._tcp.{}", service, variant, suffix.empty() ? "" : "-", suffix, domain);
    const auto addresses = QuerySrv(name);
    if (!addresses.ok()) {
      failures.push_back(fmt::format("{}: {}", name, MessageOf(addresses.status())));
      continue;
    }
    for (const std::string& address : *addresses) urls += fmt::format("{}://{},", scheme, address);
  }
  if (urls.empty())
    return absl::InvalidArgumentError(fmt::format("--discovery-srv: {}", JoinText(failures, "; ")));
  return ParseUrls(urls);
}

}  // namespace cairn::kv

#include "kv/api/services/sizes/near_misses.h"

#include <absl/strings/ascii.h>

#include <algorithm>
#include <set>
#include <string>
#include <vector>

#include "kv/api/services/internal_request.h"

namespace cairn::kv::api {
namespace {

// The prefix without what lists and shells leave in it, with and without a leading slash, and in lower case.
std::vector<std::string> SimilarPrefixes(std::string_view prefix) {
  std::string bare;
  for (const char c : prefix) {
    const bool is_stray = static_cast<unsigned char>(c) <= ' ' || c == '*' || c == '"' || c == '\'';
    if (!is_stray && (c != '/' || (!bare.empty() && bare.back() != '/'))) bare += c;
  }
  if (bare.empty()) return {};
  std::vector<std::string> similar = {"/" + bare, bare};
  if (const std::string lower = absl::AsciiStrToLower(bare); lower != bare)
    similar.insert(similar.end(), {"/" + lower, lower});
  std::erase(similar, prefix);
  return similar;
}

// Looks only at the first few keys, which may all be deleted ones.
bool FindsKeyBelow(Reader& reader, const std::string& prefix) {
  const KeyRange range = KeyRange::FromPrefix(prefix);
  etcdserverpb::RangeRequest request;
  request.set_key(range.begin);
  request.set_range_end(range.unbounded ? std::string(1, '\0') : range.end);
  request.set_keys_only(true);
  const auto cursor = reader.OpenRange(request, {});
  if (!cursor.ok()) return false;
  const absl::StatusOr<RangePiece> piece = (*cursor)->Next({.keys = 256});
  if (!piece.ok()) return false;
  const auto response = DecodeBody<etcdserverpb::RangeResponse>(piece->body);
  return piece->collected > 0 || (response.ok() && !response->kvs().empty());
}

}  // namespace

void FindNearMisses(const Backend& backend, PrefixQuotaList& quotas) {
  if (quotas.empty()) return;
  const std::shared_ptr<const auth::State> state = backend.access.state();
  const std::shared_ptr<const PrefixQuotaTable> table = backend.deps.prefix_quotas();
  std::set<std::string_view> granted;
  for (const auto& role : state->roles.all()) {
    for (const auth::Permission& permission : role->permissions) granted.insert(permission.key.view());
  }
  const auto has_role = [&](const std::string& prefix) {
    const auto next = granted.lower_bound(prefix);
    return next != granted.end() && next->starts_with(prefix);
  };
  for (cairn::v1::QuotaUsage& quota : quotas) {
    if (quota.counting() || quota.bytes() > 0 || has_role(quota.prefix())) continue;
    const std::vector<std::string> similar = SimilarPrefixes(quota.prefix());
    const auto found = std::ranges::find_if(similar, [&](const std::string& each) {
      return table->Covering(each) == nullptr && (has_role(each) || FindsKeyBelow(backend.deps.reader, each));
    });
    if (found != similar.end()) quota.set_near_miss(*found);
  }
}

}  // namespace cairn::kv::api

#include "kv/feature/etcd/swap/compared_data.h"

#include <fmt/format.h>

#include <functional>
#include <map>
#include <optional>
#include <set>

#include "etcd/rpc.pb.h"
#include "kv/auth/change.h"
#include "kv/feature/etcd/compare/sorted_join.h"
#include "kv/model/text.h"
#include "raft/base/assert.h"
#include "raft/base/checksum.h"
#include "raft/base/status.h"

namespace cairn::kv::etcd::swap {
namespace {

using ItemPage = v1::ComparisonResponse;

constexpr std::string_view kKeyItem = "key ";  // Sorts before the other items.
constexpr std::size_t kItemPageBytes = 1 << 20;
constexpr std::size_t kReportedItems = 5;
constexpr std::size_t kReportedNameBytes = 200;

// etcd may store a permission twice, or one that allows nothing. The replay does neither.
std::uint64_t HashOfRole(const auth::Role& role) {
  std::set<std::uint64_t> grants;
  for (const auth::Permission& each : role.permissions) {
    if (!auth::GrantsAccessInEtcd(auth::ToProto(each))) continue;
    const std::uint64_t range = Checksum(each.range_end.view(), Checksum(each.key.view()));
    if (each.access != auth::Access::kWrite) grants.insert(Checksum("read", range));
    if (each.access != auth::Access::kRead) grants.insert(Checksum("write", range));
  }
  std::uint64_t sum = 0;
  for (const std::uint64_t grant : grants) sum += grant;
  return sum;
}

std::map<std::string, std::uint64_t> ItemsOtherThanKeys(KvDatabase& database) {
  const std::shared_ptr<const auth::State> auth = database.auth();
  std::map<std::string, std::uint64_t> items = {
      {"the revision", static_cast<std::uint64_t>(database.reader().current_revision().value())},
      {"whether auth is enabled", auth->enabled ? 1U : 0U}};
  for (const LeaseId id : database.reader().Leases()) items[fmt::format("lease {:016x}", id.value())] = 0;
  for (const auto& role : auth->roles.all()) items["role " + role->name] = HashOfRole(*role);
  for (const auto& user : auth->users.all()) {
    std::uint64_t& hash = items["user " + user->name];
    for (const std::string& role : user->roles) hash += Checksum(role);
  }
  return items;
}

void AddItem(const std::string& name, std::uint64_t hash, ItemPage& page) {
  ItemPage::Item& item = *page.add_items();
  item.set_name(name);
  item.set_hash(hash);
}

absl::Status AddKeysAfter(const std::string& key, Reader& reader, ItemPage& page) {
  etcdserverpb::RangeRequest request;
  request.set_key(key + '\0');
  request.set_range_end(std::string(1, '\0'));
  CAIRN_ASSIGN_OR_RETURN(const auto cursor, reader.OpenRange(request, {}));
  for (bool last = false; !last && page.items().empty();) {
    CAIRN_ASSIGN_OR_RETURN(const RangePiece piece, cursor->Next({.bytes = kItemPageBytes}));
    last = piece.last;
    std::string bytes;
    for (const Bytes& part : piece.body) bytes += part.view;
    etcdserverpb::RangeResponse response;
    if (!response.ParseFromString(bytes)) return absl::DataLossError("a record is malformed");
    for (const auto& each : response.kvs())
      AddItem(std::string(kKeyItem) + each.key(), Checksum(each.SerializeAsString()), page);
  }
  return absl::OkStatus();
}

compare::SortedItems<ItemPage::Item> ItemsOf(ItemSource source) {
  absl::StatusOr<ItemPage> page = source("");
  for (; page.ok() && !page->items().empty(); page = source(page->items().rbegin()->name())) {
    for (const ItemPage::Item& item : page->items()) co_yield &item;
  }
  if (!page.ok()) co_yield page.status();
}

}  // namespace

v1::DataSummary SummarizeData(KvDatabase& database, std::uint64_t sum) {
  // What remains is the sum over the keys, without reading them again.
  for (const LeaseId id : database.reader().Leases()) {
    const std::optional<GrantedLease> lease = database.leases().leases->Find(id);
    CAIRN_ASSERT(lease.has_value(), "lease {} ended during the comparison", id.value());
    sum -= HashOf(id, *lease);
  }
  for (const auto& [name, hash] : ItemsOtherThanKeys(database)) sum += Checksum(name, hash);
  v1::DataSummary summary;
  summary.set_outcome(v1::DataSummary::COMPLETE);
  summary.set_digest(sum);
  summary.set_revision(database.reader().current_revision().value());
  summary.set_keys(database.reader().sizes().keys);
  return summary;
}

absl::StatusOr<ItemPage> ListItems(KvDatabase& database, const std::string& after) {
  ItemPage page;
  if (after.empty() || after.starts_with(kKeyItem)) {
    CAIRN_RETURN_IF_ERROR(
        AddKeysAfter(after.empty() ? "" : after.substr(kKeyItem.size()), database.reader(), page));
    if (!page.items().empty()) return page;
  }
  const std::map<std::string, std::uint64_t> items = ItemsOtherThanKeys(database);
  std::size_t bytes = 0;
  for (auto it = items.upper_bound(after); it != items.end() && bytes < kItemPageBytes; ++it) {
    AddItem(it->first, it->second, page);
    bytes += it->first.size() + sizeof(it->second);
  }
  return page;
}

absl::StatusOr<std::vector<std::string>> FirstDifferences(ItemSource one, ItemSource other) {
  std::vector<std::string> names;
  for (const auto& pair :
       compare::JoinByName(ItemsOf(one), ItemsOf(other), std::mem_fn(&ItemPage::Item::name))) {
    CAIRN_RETURN_IF_ERROR(pair.status());
    const auto [a, b] = *pair;
    if (a != nullptr && b != nullptr && a->hash() == b->hash()) continue;
    names.push_back(EscapeUnprintable((a != nullptr ? a : b)->name().substr(0, kReportedNameBytes)));
    if (names.size() == kReportedItems) break;
  }
  return names;
}

}  // namespace cairn::kv::etcd::swap

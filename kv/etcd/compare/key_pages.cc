#include "kv/etcd/compare/key_pages.h"

#include <algorithm>
#include <optional>

#include "raft/base/assert.h"
#include "raft/base/checksum.h"

namespace cairn::kv::etcd::compare {
namespace {

// etcd builds a page in memory, and the size of the next values is unknown.
constexpr std::size_t kMaxPageKeys = 500;
constexpr std::size_t kWantedPageBytes = 4 << 20;
constexpr std::int64_t kWantedRangeKeys = 10'000;

}  // namespace

std::string KeyPages::RangeEnd() const {
  std::string end = from_.substr(0, prefix_bytes_);
  while (end.ends_with('\xff')) end.pop_back();
  if (!end.empty()) end.back() = static_cast<char>(end.back() + 1);
  return end;
}

absl::StatusOr<KeyPage> KeyPages::Read(const Connection& member, std::int64_t revision,
                                       const std::stop_token& stop) const {
  const std::string end = RangeEnd();
  pb::RangeRequest request;
  request.set_key(from_);
  request.set_range_end(end.empty() ? std::string(1, '\0') : end);
  request.set_revision(revision);
  request.set_limit(static_cast<std::int64_t>(limit_));
  CAIRN_ASSIGN_OR_RETURN(const auto response, member.Read(&pb::KV::Stub::Range, request, stop));
  KeyPage page{
      .rows = {}, .more = response.more(), .in_range = response.count(), .bytes = response.ByteSizeLong()};
  for (const mvccpb::KeyValue& kv : response.kvs()) page.rows[kv.key()] = Checksum(kv.SerializeAsString());
  if (page.more && (page.rows.empty() || page.rows.rbegin()->first < from_))
    return absl::DataLossError("it returns no key of the requested range, but reports more");
  return page;
}

void KeyPages::Advance(const std::vector<KeyPage*>& pages) {
  CAIRN_ASSERT(!pages.empty(), "no member was read");
  std::optional<std::string> last;
  limit_ = std::min(2 * limit_, kMaxPageKeys);
  for (const KeyPage* page : pages) {
    if (page->rows.empty()) continue;
    limit_ = std::min(limit_, 1 + kWantedPageBytes * page->rows.size() / page->bytes);
    if (const std::string& key = page->rows.rbegin()->first; page->more && (!last || key < *last)) last = key;
  }
  if (!last) {
    from_ = RangeEnd();
    done_ = from_.empty();
    if (!done_) prefix_bytes_ = from_.size() - 1;
    return;
  }
  CAIRN_ASSERT(*last >= from_, "the scan of keys goes backwards");
  for (KeyPage* page : pages) page->rows.erase(page->rows.upper_bound(*last), page->rows.end());
  from_ = *last + '\0';
  if (pages.front()->in_range > kWantedRangeKeys) ++prefix_bytes_;
}

}  // namespace cairn::kv::etcd::compare

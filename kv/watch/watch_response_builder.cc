#include "kv/watch/watch_response_builder.h"

#include <utility>

#include "raft/base/assert.h"

namespace cairn::kv {
namespace {

// Memory per event: the Event, its record's allocation, and its SelectedEvent.
constexpr std::size_t kHeldOverhead = 256;

}  // namespace

void WatchResponseBuilder::Add(const SlotRef& slot, SelectedEvent event, std::size_t bytes) {
  const RevisionId id = event.event->id;
  CAIRN_ASSERT(id >= next_, "selected twice: {}.{} below {}.{}", id.main, id.sub, next_.main, next_.sub);
  if (newest_ != id.main) {
    newest_before_ = std::exchange(newest_, id.main);
    earlier_ = {.slots = selected_.slots.size(), .events = selected_.events.size(), .bytes = bytes_};
    ++revisions_;
  }
  if (selected_.slots.empty() || selected_.slots.back() != slot) selected_.slots.push_back(slot);
  selected_.events.push_back(std::move(event));
  bytes_ += bytes;
  next_ = {.main = id.main, .sub = id.sub + 1};
}

void WatchResponseBuilder::AdvanceTo(RevisionId next) {
  CAIRN_ASSERT(next >= next_, "the scan moves backwards: {}.{} below {}.{}", next.main, next.sub, next_.main,
               next_.sub);
  next_ = next;
}

void WatchResponseBuilder::DropNewestRevision() {
  CAIRN_ASSERT(has_earlier_revisions(), "nothing would be left of the response");
  next_ = {.main = *newest_, .sub = 0};
  newest_ = newest_before_;
  selected_.events.erase(selected_.events.begin() + static_cast<std::ptrdiff_t>(earlier_.events),
                         selected_.events.end());
  selected_.slots.resize(earlier_.slots);
  bytes_ = earlier_.bytes;
  --revisions_;
  earlier_ = {};
}

SelectedEvents WatchResponseBuilder::TakeFragment(const WatchHeader& header) {
  header_ = header;
  bytes_ = 0;
  earlier_ = {};
  return std::exchange(selected_, {});
}

absl::Status WatchResponseBuilder::Spill(SpillFiles& files) {
  CAIRN_ASSERT(!has_earlier_revisions(), "the newest revision could not be dropped any more");
  if (!spill_failure_.ok()) return spill_failure_;
  EncodedMessage encoded = EncodeMoreEvents(selected_.events);
  spill_failure_ = files.Spill(encoded);
  if (!spill_failure_.ok()) return spill_failure_;
  for (Bytes& piece : encoded) spilled_.encoded.push_back(std::move(piece));
  spilled_.events += selected_.events.size();
  spilled_.bytes += std::exchange(bytes_, 0);
  selected_ = {};
  charge_.Release();
  return absl::OkStatus();
}

std::size_t WatchResponseBuilder::held_bytes() const {
  return bytes_ + selected_.events.size() * kHeldOverhead;
}

}  // namespace cairn::kv

#include "kv/watch/response.h"

#include <google/protobuf/io/coded_stream.h>

#include <algorithm>
#include <array>
#include <memory>
#include <string>
#include <utility>

#include "etcd/rpc.pb.h"
#include "raft/base/assert.h"

namespace cairn::kv {
namespace {

using google::protobuf::io::CodedOutputStream;

// From this size on, referencing a record is cheaper than copying it: a reference costs two atomic counts, a
// list entry here and another one in the transport.
constexpr std::size_t kReferenceFrom = 4096;

// Tags of the fields that are written by hand: (number << 3) | wire type.
constexpr std::uint8_t kResponseEvents = (etcdserverpb::WatchResponse::kEventsFieldNumber << 3) | 2;
constexpr std::uint8_t kEventType = (mvccpb::Event::kTypeFieldNumber << 3) | 0;
constexpr std::uint8_t kEventKv = (mvccpb::Event::kKvFieldNumber << 3) | 2;
constexpr std::uint8_t kEventPrevKv = (mvccpb::Event::kPrevKvFieldNumber << 3) | 2;

std::size_t FieldSize(std::size_t length) { return 1 + CodedOutputStream::VarintSize64(length) + length; }

// The encoded mvccpb.Event, without its tag and length in the response.
std::size_t EventSize(const SelectedEvent& selected) {
  std::size_t size = FieldSize(selected.event->record.size());
  if (selected.event->deletion) size += 2;
  if (selected.previous_record) size += FieldSize(selected.previous_record->size());
  return size;
}

// Puts a message together from bytes that are copied and bytes that are referenced.
class Assembler {
 public:
  explicit Assembler(std::string&& begun) : open_(std::move(begun)) {}

  void Reserve(std::size_t bytes) { open_.reserve(open_.size() + bytes); }
  void Byte(std::uint8_t byte) { open_.push_back(static_cast<char>(byte)); }

  void Length(std::size_t length) {
    std::array<std::uint8_t, 10> buffer;
    const std::uint8_t* const end = CodedOutputStream::WriteVarint64ToArray(length, buffer.data());
    open_.append(reinterpret_cast<const char*>(buffer.data()), static_cast<std::size_t>(end - buffer.data()));
  }

  void Record(std::uint8_t tag, const Payload& record) {
    Byte(tag);
    Length(record.size());
    if (record.size() < kReferenceFrom) {
      open_.append(record.bytes());
      return;
    }
    Close();
    pieces_.push_back({.owner = record.owner(), .view = record.bytes()});
  }

  EncodedMessage Finish() && {
    Close();
    return std::move(pieces_);
  }

 private:
  void Close() {
    if (open_.empty()) return;
    pieces_.push_back(Bytes::Own(std::exchange(open_, {})));
  }

  EncodedMessage pieces_;
  std::string open_;
};

void Fill(const WatchHeader& header, etcdserverpb::ResponseHeader& message) {
  message.set_cluster_id(header.cluster_id);
  message.set_member_id(header.member_id);
  message.set_revision(header.revision.value());
  message.set_raft_term(header.raft_term);
  message.set_leader_id(header.leader_id);
}

EncodedMessage AppendEvents(std::string&& begun, std::span<const SelectedEvent> events) {
  Assembler assembler(std::move(begun));
  std::size_t copied = 0;
  for (const SelectedEvent& selected : events) {
    const std::size_t size = EncodedSize(selected);
    copied += size < kReferenceFrom ? size : 32;
  }
  assembler.Reserve(copied);
  for (const SelectedEvent& selected : events) {
    assembler.Byte(kResponseEvents);
    assembler.Length(EventSize(selected));
    if (selected.event->deletion) {
      assembler.Byte(kEventType);
      assembler.Byte(mvccpb::Event::DELETE);
    }
    assembler.Record(kEventKv, selected.event->record);
    if (selected.previous_record) assembler.Record(kEventPrevKv, *selected.previous_record);
  }
  return std::move(assembler).Finish();
}

}  // namespace

EncodedMessage EncodeNotice(const WatchHeader& header, const WatchNotice& notice) {
  etcdserverpb::WatchResponse response;
  Fill(header, *response.mutable_header());
  response.set_watch_id(notice.watch_id);
  response.set_created(notice.created);
  response.set_canceled(notice.canceled);
  if (notice.compact_revision) response.set_compact_revision(notice.compact_revision->value());
  response.set_cancel_reason(std::string(notice.cancel_reason));
  EncodedMessage message;
  message.push_back(Bytes::Own(response.SerializeAsString()));
  return message;
}

std::size_t EncodedSize(const SelectedEvent& event) { return FieldSize(EventSize(event)); }

EncodedMessage EncodeEvents(const WatchHeader& header, std::int64_t watch_id, FragmentPosition piece,
                            std::span<const SelectedEvent> events) {
  etcdserverpb::WatchResponse response;
  Fill(header, *response.mutable_header());
  response.set_watch_id(watch_id);
  response.set_fragment(piece == FragmentPosition::kMoreFollow);
  return AppendEvents(response.SerializeAsString(), events);
}

EncodedMessage EncodeMoreEvents(std::span<const SelectedEvent> events) { return AppendEvents({}, events); }

void Attach(ByteCharge charge, EncodedMessage& message) {
  if (charge.bytes() == 0) return;
  struct Charged {
    std::shared_ptr<const void> owner;
    ByteCharge charge;
  };
  // Use the largest piece: the transport copies small ones and releases them at once.
  Bytes& largest = *std::max_element(message.begin(), message.end(), [](const Bytes& a, const Bytes& b) {
    return a.view.size() < b.view.size();
  });
  largest.owner = std::make_shared<Charged>(Charged{std::move(largest.owner), std::move(charge)});
}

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

#pragma once

#include <absl/status/status.h>

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "kv/model/key_value.h"
#include "kv/model/message_writer.h"
#include "kv/model/revision.h"
#include "kv/store/response/response_memory.h"
#include "kv/store/response/spill_files.h"
#include "kv/watch/event_ring.h"
#include "kv/watch/watcher.h"

namespace cairn::kv {

// The header of a WatchResponse.
struct WatchHeader {
  std::uint64_t cluster_id = 0;
  std::uint64_t member_id = 0;
  std::uint64_t raft_term = 0;
  std::uint64_t leader_id = 0;
  Revision revision;
};

// A response without events. `cancel_reason` must be valid UTF-8: no raw keys.
struct WatchNotice {
  std::int64_t watch_id = 0;
  bool created = false;
  bool canceled = false;
  std::optional<Revision> compact_revision = {};
  std::string_view cancel_reason = {};
};

EncodedMessage EncodeNotice(const WatchHeader& header, const WatchNotice& notice);

// An event selected for one watcher.
struct SelectedEvent {
  const Event* event = nullptr;                 // Points into one of SelectedEvents::slots.
  std::optional<Payload> previous_record = {};  // For prev_kv, if available.
};

// The events of one response, and the slots that keep them alive.
struct SelectedEvents {
  std::vector<SlotRef> slots = {};
  std::vector<SelectedEvent> events = {};
};

enum class FragmentPosition : std::uint8_t {
  kLast,        // A whole response, or its last fragment.
  kMoreFollow,  // Only if the watch allows fragments.
};

std::size_t EncodedSize(const SelectedEvent& event);

// An upper bound on a message without its events: four ten-byte integers, an ID and a flag.
inline constexpr std::size_t kResponseOverhead = 64;

// Encodes a WatchResponse that carries `events`. Small records are copied, large ones referenced.
EncodedMessage EncodeEvents(const WatchHeader& header, std::int64_t watch_id, FragmentPosition piece,
                            std::span<const SelectedEvent> events);

// Encodes only the events, to be appended to such a message.
EncodedMessage EncodeMoreEvents(std::span<const SelectedEvent> events);

// Keeps `charge` as long as the message is kept: until it was written to the client.
void Attach(ByteCharge charge, EncodedMessage& message);

// Accumulates the events of one watch response, over several steps if it is large. Between fragments it keeps
// only a position, so a client that stops reading pins no events.
//
// Only the newest revision may be incomplete, and it is then sent only as a fragment.
class WatchResponseBuilder {
 public:
  // Starts at the watcher's cursor. `charge` accounts for responses larger than a fragment.
  WatchResponseBuilder(WatcherState& watcher, bool behind, ByteCharge charge)
      : watcher_(&watcher),
        behind_(behind),
        charge_(std::move(charge)),
        next_{.main = watcher.next, .sub = watcher.next_sub} {}

  // Adds an event whose encoded size is `bytes`. REQUIRES: it is not below next().
  void Add(const SlotRef& slot, SelectedEvent event, std::size_t bytes);
  // Records that all events below `next` were scanned. REQUIRES: next >= next().
  void AdvanceTo(RevisionId next);
  // Drops the newest revision, which is left for another response. REQUIRES: has_earlier_revisions().
  void DropNewestRevision();
  // Removes the selected events to send them as a fragment. All fragments share `header`.
  SelectedEvents TakeFragment(const WatchHeader& header);
  // Moves the selected events to a file. A failure is permanent. REQUIRES: !has_earlier_revisions().
  absl::Status Spill(SpillFiles& files);

  // The events that precede selected().
  struct Spilled {
    EncodedMessage encoded;
    std::size_t events = 0;
    std::size_t bytes = 0;
  };
  [[nodiscard]] const Spilled& spilled() const { return spilled_; }
  [[nodiscard]] const absl::Status& spill_failure() const { return spill_failure_; }

  [[nodiscard]] WatcherState& watcher() const { return *watcher_; }
  // Whether the watcher is catching up, so that the response may span many revisions.
  [[nodiscard]] bool behind() const { return behind_; }
  [[nodiscard]] RevisionId next() const { return next_; }
  // The revision of the newest selected event, including sent fragments.
  [[nodiscard]] std::optional<Revision> newest() const { return newest_; }
  [[nodiscard]] bool has_earlier_revisions() const { return earlier_.events > 0; }
  [[nodiscard]] std::size_t revisions() const { return revisions_; }
  [[nodiscard]] const SelectedEvents& selected() const { return selected_; }
  [[nodiscard]] std::size_t bytes() const { return spilled_.bytes + bytes_; }  // Encoded size.
  // The approximate memory of selected(), which exceeds the encoded size.
  [[nodiscard]] std::size_t held_bytes() const;
  [[nodiscard]] ByteCharge& charge() { return charge_; }
  // Set once a fragment was sent. The response must then end with newest(), before any other message.
  [[nodiscard]] const std::optional<WatchHeader>& header() const { return header_; }

 private:
  struct Extent {
    std::size_t slots = 0;
    std::size_t events = 0;
    std::size_t bytes = 0;
  };

  WatcherState* watcher_;
  bool behind_;
  ByteCharge charge_;
  RevisionId next_;
  SelectedEvents selected_;
  std::size_t bytes_ = 0;  // Invariant: the encoded size of `selected_`.
  std::size_t revisions_ = 0;
  std::optional<Revision> newest_;
  std::optional<Revision> newest_before_;  // The previous value of newest_.
  Extent earlier_;                         // The part of `selected_` that is older than newest_.
  std::optional<WatchHeader> header_;
  Spilled spilled_;
  absl::Status spill_failure_;
};

}  // namespace cairn::kv

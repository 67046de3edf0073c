#pragma once

#include <absl/status/status.h>

#include <cstddef>
#include <optional>

#include "kv/model/revision.h"
#include "kv/store/response/response_memory.h"
#include "kv/store/response/spill_files.h"
#include "kv/watch/response.h"
#include "kv/watch/watcher.h"

namespace cairn::kv {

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

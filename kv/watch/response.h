#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "kv/model/key_value.h"
#include "kv/model/message_writer.h"
#include "kv/model/revision.h"
#include "kv/store/response/response_memory.h"
#include "kv/watch/event_ring.h"

namespace cairn::kv {

// The header of a WatchResponse.
struct WatchHeader {
  std::uint64_t cluster_id = 0;
  std::uint64_t member_id = 0;
  std::uint64_t raft_term = 0;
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

}  // namespace cairn::kv

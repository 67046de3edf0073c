#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string_view>
#include <utility>

#include "raft/base/payload.h"

namespace cairn::kv {

// Memory for events and their small records. They share blocks: they are written and released in revision
// order, and one allocation each would miss the CPU cache at both ends. Not thread-safe.
class RecordArena {
 public:
  // Responses copy records this small, so a slow client keeps no block alive.
  static constexpr std::size_t kSharedBelow = 1024;

  // The result may outlive the arena. REQUIRES: record.size() < kSharedBelow.
  Payload Copy(std::string_view record, std::uint64_t checksum) {
    Reserve(record.size());
    char* const to = block_.get() + used_;
    used_ += record.copy(to, record.size());
    return Payload::FromParts(block_, {to, record.size()}, checksum);
  }

  // Like std::make_shared(). The object is destroyed with its last owner, and may outlive the arena.
  template <typename T, typename... Arguments>
  std::shared_ptr<T> MakeShared(Arguments&&... arguments) {
    Reserve(kSharedBelow);
    return std::allocate_shared<T>(Allocator<T>(*this), std::forward<Arguments>(arguments)...);
  }

 private:
  // For one allocation in the current block. The copy in the control block keeps that block alive.
  template <typename T>
  struct Allocator {
    using value_type = T;  // NOLINT(readability-identifier-naming): the standard's name.

    explicit Allocator(RecordArena& from) : arena(&from), block(from.block_) {}
    template <typename U>
    Allocator(const Allocator<U>& other)  // NOLINT(google-explicit-constructor): rebinding converts.
        : arena(other.arena), block(other.block) {}

    T* allocate(std::size_t /*one*/) {
      static_assert(sizeof(T) + alignof(T) <= kSharedBelow);
      void* place = block.get() + arena->used_;
      std::size_t left = kBlockBytes - arena->used_;
      std::align(alignof(T), sizeof(T), place, left);
      arena->used_ = kBlockBytes - left + sizeof(T);
      return static_cast<T*>(place);
    }
    void deallocate(T* /*object*/, std::size_t /*one*/) {}
    bool operator==(const Allocator&) const = default;

    RecordArena* arena;
    std::shared_ptr<char[]> block;
  };

  void Reserve(std::size_t bytes) {
    if (used_ + bytes < kBlockBytes) return;
    block_ = std::make_shared_for_overwrite<char[]>(kBlockBytes);
    used_ = 0;
  }

  static constexpr std::size_t kBlockBytes = (16 << 10) - 64;  // One size class with the reference count.

  std::shared_ptr<char[]> block_;
  std::size_t used_ = kBlockBytes;
};

}  // namespace cairn::kv

// cairn-sim's allocator: single-threaded free lists by size class, because the same sizes are allocated a
// million times a second. Memory is never returned to the system.

#include <array>
#include <bit>
#include <cstddef>
#include <cstdlib>
#include <new>

namespace {

// Before each block. What follows it is aligned as malloc aligns.
struct alignas(std::max_align_t) Head {
  std::size_t list;  // Whose it is.
  Head* next;        // In the list, while it is free.
};

constexpr std::size_t kStep = 32;
constexpr std::size_t kSteps = 32;  // Lists for sizes in steps; behind them, one for each power of two.
constexpr std::size_t kLists = kSteps + 64;

thread_local constinit std::array<Head*, kLists> free_blocks{};

std::size_t ListOf(std::size_t bytes) {
  return bytes < kStep * kSteps ? bytes / kStep : kSteps + static_cast<std::size_t>(std::bit_width(bytes));
}
std::size_t BytesIn(std::size_t list) {
  return list < kSteps ? (list + 1) * kStep : std::size_t{1} << (list - kSteps);
}

}  // namespace

void* operator new(std::size_t bytes) {
  const std::size_t list = ListOf(bytes);
  Head* head = free_blocks[list];
  if (head != nullptr) {
    free_blocks[list] = head->next;
    __builtin_prefetch(head->next);  // It may have been freed long ago.
    return head + 1;
  }
  head = static_cast<Head*>(std::malloc(sizeof(Head) + BytesIn(list)));
  if (head == nullptr) throw std::bad_alloc();
  head->list = list;
  return head + 1;
}

void operator delete(void* block) noexcept {
  if (block == nullptr) return;
  Head* const head = static_cast<Head*>(block) - 1;
  head->next = free_blocks[head->list];
  free_blocks[head->list] = head;
}

void operator delete(void* block, std::size_t /*bytes*/) noexcept { operator delete(block); }

#pragma once

#include <absl/status/statusor.h>

#include <generator>
#include <memory>

namespace cairn::kv::etcd::compare {

// Values, of which an error is the last. The allocator is named because GCC mistakes the type-erased default
// for a mismatch of new and delete.
template <class T>
using Results = std::generator<absl::StatusOr<T>, void, std::allocator<void>>;

// The items of one side of a comparison, ascending by name.
template <class Item>
using SortedItems = Results<const Item*>;

// The items of both sides with one name. One of them may be missing. Valid until the next pair.
template <class Item>
struct ItemPair {
  const Item* left;
  const Item* right;
};

// Walks through both sides in step, and reads no further than its caller.
template <class Item, class NameOf>
Results<ItemPair<Item>> JoinByName(SortedItems<Item> left, SortedItems<Item> right, NameOf name_of) {
  for (auto next_left = left.begin(), next_right = right.begin();;) {
    const absl::StatusOr<const Item*> a = next_left == left.end() ? nullptr : *next_left;
    const absl::StatusOr<const Item*> b = next_right == right.end() ? nullptr : *next_right;
    if (!a.ok() || !b.ok()) {
      co_yield a.ok() ? b.status() : a.status();
      co_return;
    }
    if (*a == nullptr && *b == nullptr) co_return;
    const bool has_left = *b == nullptr || (*a != nullptr && name_of(**a) <= name_of(**b));
    const bool has_right = *a == nullptr || (*b != nullptr && name_of(**b) <= name_of(**a));
    co_yield ItemPair<Item>{.left = has_left ? *a : nullptr, .right = has_right ? *b : nullptr};
    if (has_left) ++next_left;
    if (has_right) ++next_right;
  }
}

}  // namespace cairn::kv::etcd::compare

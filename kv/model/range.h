#pragma once

#include <cstddef>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

namespace cairn::kv {

// The keys in [begin, end), or all keys from `begin` if unbounded. Keys compare as unsigned bytes.
struct KeyRange {
  std::string begin;
  std::string end;
  bool unbounded = false;

  // etcd's convention: an empty range_end means the single key, one zero byte means "from key on".
  static KeyRange FromRequest(std::string_view key, std::string_view range_end);
  static KeyRange FromPrefix(const std::string& prefix);

  [[nodiscard]] bool Contains(std::string_view key) const { return key >= begin && (unbounded || key < end); }
  [[nodiscard]] bool Overlaps(const KeyRange& other) const {
    return (unbounded || other.begin < end) && (other.unbounded || begin < other.end);
  }
  [[nodiscard]] bool IsSingle() const {
    return !unbounded && end.size() == begin.size() + 1 && end.back() == '\0' && end.starts_with(begin);
  }
  [[nodiscard]] bool IsEmpty() const { return !unbounded && end <= begin; }
};

// An immutable key whose copies share their bytes.
class SharedKey {
 public:
  SharedKey() = default;
  explicit SharedKey(std::string_view key) : size_(key.size()) {
    if (key.empty()) return;
    bytes_ = std::make_shared<char[]>(size_ + 1);  // Ends with the zero byte of Successor().
    key.copy(bytes_.get(), size_);
  }

  // The smallest greater key, on the same bytes. REQUIRES: this key is not itself a Successor().
  [[nodiscard]] SharedKey Successor() const {
    SharedKey next = *this;
    ++next.size_;
    return next;
  }

  [[nodiscard]] std::string_view view() const { return {bytes_ != nullptr ? bytes_.get() : "", size_}; }
  [[nodiscard]] std::size_t size() const { return size_; }
  [[nodiscard]] bool empty() const { return size_ == 0; }

  bool operator==(const SharedKey& other) const { return view() == other.view(); }
  bool operator==(std::string_view other) const { return view() == other; }
  auto operator<=>(const SharedKey& other) const { return view() <=> other.view(); }
  auto operator<=>(std::string_view other) const { return view() <=> other; }

 private:
  std::shared_ptr<char[]> bytes_;
  std::size_t size_ = 0;
};

// A union of key ranges.
class KeyIntervals {
 public:
  // etcd's conventions for key and range_end.
  void Add(std::string_view key, std::string_view range_end);
  void Add(const SharedKey& key, const SharedKey& range_end);
  void AddAll(const KeyIntervals& other);
  [[nodiscard]] bool Contains(std::string_view key) const;
  // The smallest key at or above `from` that is not in the union; nothing if there is none.
  [[nodiscard]] std::optional<std::string_view> FirstOutside(std::string_view from) const;
  bool operator==(const KeyIntervals&) const = default;

 private:
  using End = std::optional<SharedKey>;  // Exclusive; nullopt if unbounded.

  void Insert(SharedKey begin, End end);

  std::map<SharedKey, End, std::less<>> by_begin_;  // Disjoint and not adjacent.
};

}  // namespace cairn::kv

#include "tests/kv/store/memory/memory_kv.h"

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <functional>
#include <limits>
#include <variant>

#include "kv/model/wire.h"
#include "raft/base/assert.h"
#include "raft/base/status.h"

namespace cairn::kv {
namespace {

constexpr std::uint64_t kNow = std::numeric_limits<std::uint64_t>::max();

}  // namespace

class MemoryKv::Batch final : public WriteBatch {
 public:
  enum class Kind : std::uint8_t { kPut, kDelete };
  struct Step {
    Kind kind;
    Family family;
    std::string key;
    std::string value;
  };

  void Put(Family family, std::string_view key, std::string_view value) override {
    Add(Kind::kPut, family, key, value);
  }
  void Delete(Family family, std::string_view key) override { Add(Kind::kDelete, family, key, {}); }
  void Clear() override {
    steps.clear();
    bytes_ = 0;
  }
  [[nodiscard]] std::size_t bytes() const override { return bytes_; }

  std::vector<Step> steps;

 private:
  void Add(Kind kind, Family family, std::string_view key, std::string_view value) {
    bytes_ += key.size() + value.size() + 8;
    steps.push_back({kind, family, std::string(key), std::string(value)});
  }
  std::size_t bytes_ = 0;
};

class MemoryKv::Bulk final : public BulkWrite {
 public:
  explicit Bulk(MemoryKv& kv) : kv_(kv) {}

  absl::Status Put(Family family, std::string_view key, std::string_view value) override {
    std::optional<std::string>& last = last_[static_cast<std::size_t>(family)];
    CAIRN_ASSERT(last < key, "a bulk write is out of order in family {}", static_cast<int>(family));
    last = key;
    batch_.Put(family, key, value);
    return absl::OkStatus();
  }
  absl::Status Finish() override { return kv_.Write(batch_); }

 private:
  MemoryKv& kv_;
  Batch batch_;
  std::array<std::optional<std::string>, kFamilies> last_;  // Keys.
};

class MemoryKv::Snapshot final : public KvSnapshot {
 public:
  Snapshot(MemoryKv& kv, std::uint64_t number) : number(number), kv_(kv) {}
  ~Snapshot() override { kv_.Release(number); }
  Snapshot(const Snapshot&) = delete;
  Snapshot& operator=(const Snapshot&) = delete;
  const std::uint64_t number;

 private:
  MemoryKv& kv_;
};

class MemoryKv::Value final : public PinnedValue {
 public:
  explicit Value(Shared value) : value_(std::move(value)) {}
  [[nodiscard]] std::string_view bytes() const override { return *value_; }

 private:
  Shared value_;
};

// May be used beside writes: additions leave its place in the map alone, and after a removal it looks the
// place up again.
class MemoryKv::MemoryCursor final : public Cursor {
 public:
  MemoryCursor(MemoryKv& kv, Family family, CursorBounds bounds, std::unique_ptr<KvSnapshot> own,
               std::uint64_t number)
      : kv_(kv), family_(family), bounds_(std::move(bounds)), own_(std::move(own)), number_(number) {}

  void Seek(std::string_view key) override {
    absl::MutexLock lock(&kv_.mu_);
    Forward(map().lower_bound(std::max<std::string_view>(key, bounds_.lower)));
  }
  void Next() override {
    absl::MutexLock lock(&kv_.mu_);
    Forward(place_stands() ? std::next(place_) : map().upper_bound(key_));
  }
  void SeekForPrev(std::string_view key) override {
    absl::MutexLock lock(&kv_.mu_);
    const bool beyond = bounds_.upper && key >= *bounds_.upper;
    Backward(beyond ? map().lower_bound(*bounds_.upper) : map().upper_bound(key));
  }
  void Prev() override {
    absl::MutexLock lock(&kv_.mu_);
    Backward(place_stands() ? place_ : map().lower_bound(key_));
  }
  [[nodiscard]] bool Valid() const override { return value_ != nullptr; }
  [[nodiscard]] std::string_view key() const override { return key_; }
  [[nodiscard]] std::string_view value() const override { return *value_; }
  [[nodiscard]] absl::Status status() const override { return absl::OkStatus(); }

 private:
  [[nodiscard]] const Map& map() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(kv_.mu_) {
    return kv_.maps_[static_cast<std::size_t>(family_)];
  }
  [[nodiscard]] bool place_stands() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(kv_.mu_) {
    return removals_ == kv_.removals_;
  }

  // To the first key from `it` on that has a value here.
  void Forward(Map::const_iterator it) ABSL_EXCLUSIVE_LOCKS_REQUIRED(kv_.mu_) {
    value_ = nullptr;
    for (; it != map().end(); ++it) {
      if (bounds_.upper && it->first >= *bounds_.upper) return;
      if (Take(it)) return;
    }
  }
  // To the last one before `it`.
  void Backward(Map::const_iterator it) ABSL_EXCLUSIVE_LOCKS_REQUIRED(kv_.mu_) {
    value_ = nullptr;
    while (it != map().begin()) {
      --it;
      if (it->first < bounds_.lower) return;
      if (Take(it)) return;
    }
  }
  bool Take(Map::const_iterator it) ABSL_EXCLUSIVE_LOCKS_REQUIRED(kv_.mu_) {
    value_ = At(it->second, number_);
    if (value_ == nullptr) return false;
    key_ = it->first;
    place_ = it;
    removals_ = kv_.removals_;
    return true;
  }

  MemoryKv& kv_;
  Family family_;
  CursorBounds bounds_;
  std::unique_ptr<KvSnapshot> own_;
  std::uint64_t number_;
  std::string key_;
  Shared value_;
  Map::const_iterator place_;   // Of `key_`, as long as nothing was removed since.
  std::uint64_t removals_ = 0;  // Then.
};

// Each column family is one table. As in RocksDB, a removal ignores snapshots and survives a crash.
class MemoryKv::Files final : public TableFiles {
 public:
  explicit Files(MemoryKv& kv) : kv_(kv) {}

  absl::StatusOr<std::vector<TableFile>> List(Family family) override {
    TableFile table = Measure(family, {});
    return table.rows == 0 ? std::vector<TableFile>() : std::vector{std::move(table)};
  }
  std::uint64_t BytesBetween(Family family, std::string_view from, std::string_view to) override {
    return Measure(family, {.lower = std::string(from), .upper = std::string(to)}).bytes;
  }
  [[nodiscard]] std::uint64_t last_write() const override { return kv_.writes(); }
  [[nodiscard]] bool HasSnapshotUpTo(std::uint64_t write) const override {
    absl::MutexLock lock(&kv_.mu_);
    return kv_.OldestSnapshot() <= write;
  }
  absl::Status Unlink(Family family, const TableFile& table) override {
    Erase(family, [&](std::string_view key, std::string_view /*value*/, std::string& /*skip_to*/) {
      return key <= table.last_key;
    });
    return absl::OkStatus();
  }
  void SetFilter(Family family, Filter filter) override { filters_[family] = std::move(filter); }
  absl::StatusOr<std::vector<std::string>> Rewrite(Family family, const std::vector<std::string>& /*names*/,
                                                   int /*level*/) override {
    if (filters_[family]) Erase(family, filters_[family]);
    ++rewrites_[family];
    return std::vector{NameOf(family)};
  }

 private:
  std::string NameOf(Family family) {
    return fmt::format("{}-{}", static_cast<int>(family), rewrites_[family]);
  }

  TableFile Measure(Family family, const CursorBounds& bounds) {
    TableFile table{.name = NameOf(family), .first_key = {}, .last_key = {}, .level = kLastLevel};
    const std::unique_ptr<Cursor> cursor = kv_.NewCursor(family, bounds, nullptr);
    for (cursor->Seek(""); cursor->Valid(); cursor->Next()) {
      if (table.rows++ == 0) table.first_key = cursor->key();
      table.last_key = cursor->key();
      table.bytes += cursor->key().size() + cursor->value().size();
    }
    table.row_bytes = table.bytes + table.rows * kRowOverheadBytes;
    return table;
  }

  void Erase(Family family, const Filter& drops) {
    absl::MutexLock lock(&kv_.mu_);
    std::string skip_to;
    Map& map = kv_.maps_[static_cast<std::size_t>(family)];
    for (auto it = map.begin(); it != map.end();) {
      const Shared value = At(it->second, kNow);
      if (value == nullptr || (it->first >= skip_to && !drops(it->first, *value, skip_to))) {
        ++it;
        continue;
      }
      kv_.content_bytes_ -= it->first.size() + value->size();
      ++kv_.removals_;
      it = map.erase(it);
    }
  }

  MemoryKv& kv_;
  std::map<Family, Filter> filters_;
  std::map<Family, int> rewrites_;
};

MemoryKv::MemoryKv() : files_(std::make_unique<Files>(*this)) {}

std::unique_ptr<WriteBatch> MemoryKv::NewBatch() { return std::make_unique<Batch>(); }

std::unique_ptr<BulkWrite> MemoryKv::NewBulkWrite() { return std::make_unique<Bulk>(*this); }

const MemoryKv::Shared& MemoryKv::At(const History& history, std::uint64_t number) {
  static const Shared kNothing;
  for (auto it = history.rbegin(); it != history.rend(); ++it) {
    if (it->first <= number) return it->second;
  }
  return kNothing;
}

std::uint64_t MemoryKv::OldestSnapshot() const { return snapshots_.empty() ? kNow : *snapshots_.begin(); }

void MemoryKv::DropStaleVersions(Map& map, Map::iterator it) {
  History& history = it->second;
  const std::uint64_t oldest = OldestSnapshot();
  auto keep = history.end() - 1;
  while (keep != history.begin() && keep->first > oldest) --keep;
  history.erase(history.begin(), keep);
  if (history.size() != 1 || history.front().second != nullptr) return;
  map.erase(it);
  ++removals_;
}

void MemoryKv::Set(Family family, std::string_view key, Shared value) {
  Map& map = maps_[static_cast<std::size_t>(family)];
  auto it = map.lower_bound(key);
  const bool known = it != map.end() && it->first == key;
  Shared before = known ? At(it->second, kNow) : nullptr;
  if (before == nullptr && value == nullptr) return;
  if (before != nullptr) content_bytes_ -= key.size() + before->size();
  if (value != nullptr) content_bytes_ += key.size() + value->size();
  undo_.push_back({family, std::string(key), before});
  if (!known) it = map.emplace_hint(it, std::string(key), History{});
  if (!it->second.empty() && it->second.back().first == number_) {
    it->second.back().second = std::move(value);  // Twice in one batch: the later one wins.
  } else {
    it->second.emplace_back(number_, std::move(value));
  }
  if (!snapshots_.empty()) stale_.push_back({.replaced_by = number_, .family = family, .key = it->first});
  DropStaleVersions(map, it);
}

absl::Status MemoryKv::Write(WriteBatch& batch) {
  const auto& steps = static_cast<Batch&>(batch).steps;
  absl::MutexLock lock(&mu_);
  ++number_;
  unflushed_ += batch.bytes();
  for (const Batch::Step& step : steps) {
    switch (step.kind) {
      case Batch::Kind::kPut:
        Set(step.family, step.key, std::make_shared<const std::string>(step.value));
        break;
      case Batch::Kind::kDelete:
        Set(step.family, step.key, nullptr);
        break;
    }
  }
  if (number_ == flush_after_) undo_.clear();
  return absl::OkStatus();
}

absl::StatusOr<std::unique_ptr<PinnedValue>> MemoryKv::Get(Family family, std::string_view key,
                                                           const KvSnapshot* snapshot) {
  absl::MutexLock lock(&mu_);
  const Map& map = maps_[static_cast<std::size_t>(family)];
  const auto it = map.find(key);
  if (it == map.end()) return std::unique_ptr<PinnedValue>();
  const std::uint64_t at = snapshot == nullptr ? kNow : static_cast<const Snapshot*>(snapshot)->number;
  Shared value = At(it->second, at);
  if (value == nullptr) return std::unique_ptr<PinnedValue>();
  return std::make_unique<Value>(std::move(value));
}

absl::StatusOr<std::vector<std::unique_ptr<PinnedValue>>> MemoryKv::MultiGet(
    Family family, std::span<const std::string> keys, const KvSnapshot* snapshot, CacheUse /*cache*/) {
  CAIRN_ASSERT(std::ranges::adjacent_find(keys, std::greater_equal()) == keys.end(), "{} keys out of order",
               keys.size());
  std::vector<std::unique_ptr<PinnedValue>> found;
  for (const std::string& key : keys) found.push_back(*Get(family, key, snapshot));
  return found;
}

std::unique_ptr<Cursor> MemoryKv::NewCursor(Family family, CursorBounds bounds, const KvSnapshot* snapshot) {
  // Without a snapshot a cursor still sees one moment, as RocksDB's does.
  std::unique_ptr<KvSnapshot> own = snapshot == nullptr ? NewSnapshot() : nullptr;
  const auto& at = static_cast<const Snapshot&>(snapshot == nullptr ? *own : *snapshot);
  return std::make_unique<MemoryCursor>(*this, family, std::move(bounds), std::move(own), at.number);
}

std::unique_ptr<KvSnapshot> MemoryKv::NewSnapshot() {
  absl::MutexLock lock(&mu_);
  snapshots_.insert(number_);
  return std::make_unique<Snapshot>(*this, number_);
}

void MemoryKv::Release(std::uint64_t number) {
  absl::MutexLock lock(&mu_);
  const auto it = snapshots_.find(number);
  CAIRN_ASSERT(it != snapshots_.end(), "snapshot {} released twice", number);
  snapshots_.erase(it);
  // What the oldest one alone has kept goes with it.
  for (const std::uint64_t oldest = OldestSnapshot(); !stale_.empty() && stale_.front().replaced_by <= oldest;
       stale_.pop_front()) {
    Map& map = maps_[static_cast<std::size_t>(stale_.front().family)];
    if (const auto found = map.find(stale_.front().key); found != map.end()) DropStaleVersions(map, found);
  }
}

absl::Status MemoryKv::FlushAll() {
  absl::MutexLock lock(&mu_);
  undo_.clear();
  unflushed_ = 0;
  return absl::OkStatus();
}

absl::Status MemoryKv::Checkpoint(const std::string& directory) {
  CAIRN_RETURN_IF_ERROR(FlushAll());
  std::error_code error;
  if (!std::filesystem::create_directory(directory, error)) {
    return absl::AlreadyExistsError(fmt::format("cannot make {}: {}", directory, error.message()));
  }
  std::ofstream out(directory + "/content", std::ios::binary);
  const std::string content = Serialize();
  out.write(content.data(), static_cast<std::streamsize>(content.size()));
  out.close();
  if (!out) return absl::InternalError(fmt::format("cannot write {}/content", directory));
  return absl::OkStatus();
}

std::uint64_t MemoryKv::unflushed_bytes() const {
  absl::MutexLock lock(&mu_);
  return unflushed_;
}

std::uint64_t MemoryKv::bytes_on_disk() const {
  absl::MutexLock lock(&mu_);
  return content_bytes_;
}

std::size_t MemoryKv::versions() const {
  absl::MutexLock lock(&mu_);
  std::size_t count = 0;
  for (const Map& map : maps_) {
    for (const auto& [key, history] : map) count += history.size();
  }
  return count;
}

std::uint64_t MemoryKv::writes() const {
  absl::MutexLock lock(&mu_);
  return number_;
}

void MemoryKv::FlushAfterWrite(std::uint64_t number) {
  absl::MutexLock lock(&mu_);
  flush_after_ = number;
}

void MemoryKv::Crash() {
  absl::MutexLock lock(&mu_);
  CAIRN_ASSERT(snapshots_.empty(), "{} views open in a crash", snapshots_.size());
  const std::vector<Undo> undo = std::exchange(undo_, {});
  ++number_;
  for (auto it = undo.rbegin(); it != undo.rend(); ++it) Set(it->family, it->key, it->before);
  undo_.clear();
  unflushed_ = 0;
}

std::string MemoryKv::Serialize() const {
  absl::MutexLock lock(&mu_);
  // What was changed since the flush is looked up in the undo list: the oldest entry of a key is its flushed
  // value.
  using Place = std::pair<Family, std::string_view>;
  std::map<Place, const Shared*> changed;
  for (const Undo& undo : undo_) changed.try_emplace({undo.family, undo.key}, &undo.before);
  std::string out;
  const auto append = [&out](const Place& place, const Shared& value) {
    if (value == nullptr) return;
    out.push_back(static_cast<char>(place.first));
    wire::AppendVarint(out, place.second.size());
    out.append(place.second);
    wire::AppendVarint(out, value->size());
    out.append(*value);
  };
  auto next = changed.begin();
  for (std::size_t family = 0; family < kFamilies; ++family) {
    for (const auto& [key, history] : maps_[family]) {
      const Place place{static_cast<Family>(family), key};
      for (; next != changed.end() && next->first < place; ++next) append(next->first, *next->second);
      if (next != changed.end() && next->first == place) {
        append(place, *(next++)->second);
      } else {
        append(place, At(history, kNow));
      }
    }
  }
  for (; next != changed.end(); ++next) append(next->first, *next->second);
  return out;
}

absl::StatusOr<std::unique_ptr<MemoryKv>> MemoryKv::Load(std::string_view bytes) {
  const auto take = [&bytes]() -> std::optional<std::string_view> {
    const std::optional<std::uint64_t> size = wire::TakeVarint(bytes);
    if (!size || *size > bytes.size()) return std::nullopt;
    const std::string_view taken = bytes.substr(0, *size);
    bytes.remove_prefix(*size);
    return taken;
  };
  auto kv = std::make_unique<MemoryKv>();
  auto batch = kv->NewBatch();
  const std::size_t total = bytes.size();
  while (!bytes.empty()) {
    const auto family = static_cast<std::size_t>(bytes.front());
    bytes.remove_prefix(1);
    const auto key = take();
    const auto value = key ? take() : std::nullopt;
    if (family >= kFamilies || !value) {
      return Corruption("content", total - bytes.size(), "not a family, key and value");
    }
    batch->Put(static_cast<Family>(family), *key, *value);
  }
  CAIRN_RETURN_IF_ERROR(kv->Write(*batch));
  CAIRN_RETURN_IF_ERROR(kv->FlushAll());
  return kv;
}

}  // namespace cairn::kv

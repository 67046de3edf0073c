#include "kv/telemetry/usage/heavy_hitters.h"

#include <algorithm>
#include <functional>

namespace cairn::kv::usage {

void HeavyHitters::Add(std::string_view name, const Load& load) {
  name = name.substr(0, ShortName::kMaxBytes);
  const std::size_t hash = std::hash<std::string_view>()(name);
  Set& set = sets_[hash % kSets];
  std::size_t way = 0;
  while (way < kWays && (set.hashes[way] != hash || set.entries[way].name.view() != name)) ++way;
  if (way == kWays) {
    way = static_cast<std::size_t>(std::ranges::min_element(set.weights) - set.weights.begin());
    set.hashes[way] = hash;
    set.entries[way] = {.load = {}, .name = ShortName(name)};
  }
  set.weights[way] += load.weight();
  set.entries[way].load.Add(load);
}

void HeavyHitters::Clear() { sets_.fill(Set()); }

std::vector<HeavyHitters::Entry> HeavyHitters::Entries() const {
  std::vector<Entry> entries;
  for (const Set& set : sets_) {
    for (std::size_t way = 0; way < kWays; ++way) {
      if (set.weights[way] > 0) entries.push_back(set.entries[way]);
    }
  }
  return entries;
}

}  // namespace cairn::kv::usage

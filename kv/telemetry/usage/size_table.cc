#include "kv/telemetry/usage/size_table.h"

#include <algorithm>

namespace cairn::kv::usage {

void SizeTable::Add(const cairn::v1::PrefixSize& size) {
  for (cairn::v1::PrefixSize* sum : {&total_, &sizes_[size.prefix()]}) {
    sum->set_keys(sum->keys() + size.keys());
    sum->set_live_bytes(sum->live_bytes() + size.live_bytes());
    sum->set_history_bytes(sum->history_bytes() + size.history_bytes());
  }
  if (sizes_.size() <= capacity_) return;
  dropped_ = true;
  const auto ranked = Ranked(capacity_ / 2);
  for (std::size_t i = capacity_ / 2; i < ranked.size(); ++i) sizes_.erase(sizes_.find(ranked[i]->first));
}

std::vector<const SizeTable::Sizes::value_type*> SizeTable::Ranked(std::size_t count) const {
  std::vector<const Sizes::value_type*> ranked;
  ranked.reserve(sizes_.size());
  for (const auto& entry : sizes_) ranked.push_back(&entry);
  std::ranges::partial_sort(
      ranked, ranked.begin() + static_cast<std::ptrdiff_t>(count), [](const auto* a, const auto* b) {
        return BytesOf(a->second) != BytesOf(b->second) ? BytesOf(a->second) > BytesOf(b->second)
                                                        : a->first < b->first;
      });
  return ranked;
}

cairn::v1::SizeReport SizeTable::Largest(std::size_t count) const {
  cairn::v1::SizeReport report;
  *report.mutable_total() = total_;
  report.set_approximate(dropped_);
  count = std::min(count, sizes_.size());
  const auto ranked = Ranked(count);
  for (std::size_t i = 0; i < count; ++i) {
    cairn::v1::PrefixSize& size = *report.add_largest();
    size = ranked[i]->second;
    size.set_prefix(ranked[i]->first);
  }
  return report;
}

namespace {

constexpr std::size_t kMaxLevelsBytes = 256;

// Kubernetes stores /registry/pods/, but /registry/cilium.io/ciliumnodes/ and /registry/services/endpoints/.
bool IsResourceGroup(std::string_view path) {
  constexpr std::string_view kRegistry = "/registry/";
  if (!path.starts_with(kRegistry)) return false;
  path.remove_prefix(kRegistry.size());
  return path == "services" || (path.contains('.') && !path.contains('/'));
}

}  // namespace

std::string_view PrefixOf(std::string_view key, std::size_t skip, std::size_t depth) {
  key = key.substr(0, skip + kMaxLevelsBytes);
  std::size_t end = skip;
  while (depth > 0) {
    const std::size_t slash = key.find('/', end + 1);  // A leading slash ends no level.
    if (slash == std::string_view::npos) break;
    end = slash + 1;
    if (!IsResourceGroup(key.substr(0, slash))) --depth;
  }
  return end == skip ? key : key.substr(0, end);
}

}  // namespace cairn::kv::usage

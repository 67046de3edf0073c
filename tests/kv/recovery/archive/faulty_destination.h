#pragma once

#include <vector>

#include "raft/base/rng.h"
#include "tests/kv/recovery/objects/memory_objects.h"

namespace cairn::kv::recovery::archive {

// A destination whose calls fail, lose their responses, or take effect after they have failed.
class FaultyDestination {
 public:
  explicit FaultyDestination(Rng& rng) : rng_(rng) {
    objects.SetFault([this](std::string_view operation, const std::string& name) {
      return percent_ == 0 ? absl::OkStatus() : Inject(operation, name);
    });
  }

  void SetFailureRate(std::uint64_t percent) { percent_ = percent; }

  void DeliverDelayed() {
    for (const auto& [name, bytes] : std::exchange(delayed_, {})) Set(name, bytes);
  }

  // Deletes or damages one object whose name has `part`.
  void Lose(std::string_view part) {
    auto all = objects.Contents();
    std::erase_if(all, [&](const auto& each) { return each.first.find(part) == std::string::npos; });
    if (all.empty()) return;
    auto& [name, bytes] = *std::next(all.begin(), static_cast<std::ptrdiff_t>(rng_.Below(all.size())));
    ++bytes[bytes.size() / 2];
    const bool damage = rng_.Chance(1, 4);
    has_damage |= damage;
    Set(name, damage ? bytes : "");
  }

  void LoseFolder(std::string_view folder) {
    for (const auto& [name, bytes] : objects.Contents()) {
      if (name.starts_with(folder)) Set(name, "");
    }
  }

  MemoryObjects objects;
  bool has_damage = false;  // A listing does not show it.

 private:
  absl::Status Inject(std::string_view operation, const std::string& name) {
    if (operation == "commit") replaced_ = objects.Contents()[name];
    if (!rng_.Chance(percent_, 100)) return absl::OkStatus();
    if (operation == "committed" && rng_.Chance(1, 2)) {
      delayed_.emplace_back(name, objects.Contents()[name]);
      Set(name, replaced_);
    }
    return absl::UnavailableError("injected");
  }

  // No bytes stand for no object.
  void Set(const std::string& name, const std::string& bytes) {
    const std::uint64_t percent = std::exchange(percent_, 0);
    const absl::Status status = bytes.empty() ? objects.Delete(name) : objects.Put(name, bytes);
    CAIRN_ASSERT(status.ok(), "{}", status.ToString());
    percent_ = percent;
  }

  Rng& rng_;
  std::uint64_t percent_ = 0;
  std::string replaced_;
  std::vector<std::pair<std::string, std::string>> delayed_;
};

}  // namespace cairn::kv::recovery::archive

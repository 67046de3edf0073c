#include "kv/recovery/archive/inventory.h"

#include <fmt/format.h>

namespace cairn::kv::recovery::archive {
namespace {

absl::StatusOr<Inventory> InventoryOfBases(ObjectStore& objects, const std::string& prefix) {
  CAIRN_ASSIGN_OR_RETURN(const std::vector<ObjectInfo> listed, objects.ListAll(prefix));
  Inventory inventory;
  for (const ObjectInfo& base : listed) inventory.bases[base.name] = base.stored_bytes;
  return inventory;
}

}  // namespace

absl::Status Inventory::CheckBase(const pb::Manifest& manifest, const pb::Base& base) const {
  const std::string name = BaseName(manifest.history(), base);
  const auto found = bases.find(name);
  if (found == bases.end()) return absl::DataLossError(name + " is missing");
  if (found->second < base.bytes()) return absl::DataLossError(name + " is truncated");
  const auto damage = damaged_bases.find(base.id());
  return damage == damaged_bases.end() ? absl::OkStatus() : damage->second;
}

absl::Status Inventory::CheckNewest(const pb::Manifest& manifest) const {
  const pb::Span& span = LastSpan(manifest);
  if (span.bases().empty()) return absl::OkStatus();
  const pb::Base& base = *span.bases().rbegin();
  for (std::uint64_t number = base.position().segment(); number < span.end().segment(); ++number) {
    if (changes.Find(manifest, number) == nullptr)
      return absl::DataLossError(
          fmt::format("segment {} is missing in {}", number, ChangesFolder(manifest.history())));
  }
  return CheckBase(manifest, base);
}

absl::StatusOr<Inventory> TakeInventory(ObjectStore& objects, std::uint64_t history) {
  CAIRN_ASSIGN_OR_RETURN(Inventory inventory, InventoryOfBases(objects, BaseFolder(history)));
  CAIRN_ASSIGN_OR_RETURN(inventory.changes, ListChanges(objects, history));
  return inventory;
}

absl::Status CheckBasePresent(ObjectStore& objects, const pb::Manifest& manifest) {
  if (LastSpan(manifest).bases().empty()) return absl::OkStatus();
  const pb::Base& base = *LastSpan(manifest).bases().rbegin();
  CAIRN_ASSIGN_OR_RETURN(const Inventory inventory,
                         InventoryOfBases(objects, BaseName(manifest.history(), base)));
  return inventory.CheckBase(manifest, base);
}

}  // namespace cairn::kv::recovery::archive

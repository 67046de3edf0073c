#include "kv/feature/recovery/archive/catalog.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>

#include "kv/feature/recovery/archive/lost_manifests.h"
#include "kv/model/stamp.h"

namespace cairn::kv::recovery::archive {
namespace {

// A leader confirms its leadership before each manifest, so a deposed one writes at most one that its
// successor has not read. A run that wrote more belongs to a copy of the cluster.
bool Supersedes(const pb::Manifest& later, const pb::Manifest& earlier) {
  if (&later == &earlier || later.history() != earlier.history()) return false;
  const pb::Run& run = LastRun(earlier);
  const auto continued = std::ranges::find(later.runs(), run.id(), &pb::Run::id);
  if (continued != later.runs().end()) return run.version() <= continued->version() + 1;
  const auto& bases = later.spans(0).bases();
  // Earlier releases leave the copies of the manifests that they delete.
  if (earlier.recovered() && !bases.empty() && EndOf(earlier).index() < bases[0].position().index())
    return true;
  if (EndOf(later).term() <= EndOf(earlier).term()) return false;
  const bool expired =
      !bases.empty() && EndOf(earlier).time() < bases[0].position().time() && earlier.age() <= bases[0].age();
  return run.version() == 1 || expired;
}

absl::StatusOr<pb::Manifest> ReadManifest(ObjectStore& objects, const std::string& name) {
  CAIRN_ASSIGN_OR_RETURN(const std::string bytes, objects.Get(name, kMaxObjectBytes));
  CAIRN_ASSIGN_OR_RETURN(pb::Manifest manifest, DecodeManifest(bytes));
  manifest.set_recovered(name == ManifestCopyName(manifest));
  if (!manifest.recovered() && name != ManifestName(manifest, LastRun(manifest).version()))
    return absl::DataLossError("it has the contents of another object");
  return manifest;
}

class CatalogReader {
 public:
  CatalogReader(ObjectStore& objects, const CatalogScope& scope)
      : objects_(objects), scope_(scope), prefix_(kManifestFolder) {
    if (scope.cluster) prefix_ = ManifestPrefix(*scope.cluster);
    if (scope.history) prefix_ += fmt::format("{:016x}-", *scope.history);
  }

  absl::StatusOr<Catalog> Read() && {
    // Copies are written after their manifests, so in this order a new run does not seem to have lost them.
    if (scope_.recover) CAIRN_RETURN_IF_ERROR(ListCopies());
    CAIRN_ASSIGN_OR_RETURN(const std::vector<ObjectInfo> listed, objects_.ListAll(prefix_));
    for (const ObjectInfo& object : listed) CAIRN_RETURN_IF_ERROR(Add(object.name));
    for (const std::string& copy : copies_) {
      if (slots_[copy] < 2) CAIRN_RETURN_IF_ERROR(Add(copy));
    }
    for (const auto& run : by_run_) {
      const bool superseded = std::ranges::any_of(
          by_run_, [&](const auto& other) { return Supersedes(other.second, run.second); });
      (superseded ? catalog_.superseded : catalog_.histories).push_back(run.second);
    }
    if (scope_.recover) CAIRN_RETURN_IF_ERROR(ExtendOutdated());
    if (!scope_.cluster) CAIRN_RETURN_IF_ERROR(AddUnlistedFolders());
    std::ranges::sort(catalog_.histories, std::greater(),
                      [](const pb::Manifest& each) { return EndOf(each).time(); });
    return std::move(catalog_);
  }

 private:
  absl::Status ListCopies() {
    if (scope_.history) return ListCopiesOf(*scope_.history);
    CAIRN_ASSIGN_OR_RETURN(const std::vector<std::string> folders, objects_.ListFolders(""));
    for (const std::string& folder : folders) {
      const std::optional<std::uint64_t> history = ParseHistoryId(folder);
      const absl::Status listed = history ? ListCopiesOf(*history) : absl::OkStatus();
      if (!absl::IsPermissionDenied(listed)) CAIRN_RETURN_IF_ERROR(listed);  // Perhaps another user's folder.
    }
    return absl::OkStatus();
  }

  absl::Status ListCopiesOf(std::uint64_t history) {
    CAIRN_ASSIGN_OR_RETURN(const std::vector<ObjectInfo> listed,
                           objects_.ListAll(HistoryFolder(history) + prefix_));
    for (const ObjectInfo& object : listed) copies_.push_back(object.name);
    folders_.push_back(history);
    return absl::OkStatus();
  }

  absl::Status Add(const std::string& name) {
    const absl::StatusOr<pb::Manifest> read = ReadManifest(objects_, name);
    if (const auto history = HistoryOfManifest(name); history && IsColdObject(read.status())) {
      catalog_.cold.emplace(*history, read.status());
      return absl::OkStatus();
    }
    if (!read.ok()) return Note(name, read.status());
    if (!read->recovered()) ++slots_[ManifestCopyName(*read)];
    pb::Manifest& newest = by_run_.try_emplace(LastRun(*read).id(), *read).first->second;
    if (LastRun(*read).version() > LastRun(newest).version()) newest = *read;
    return absl::OkStatus();
  }

  // Records an object that cannot be used, and returns any other error.
  absl::Status Note(const std::string& name, const absl::Status& error) {
    if (!absl::IsDataLoss(error) && !absl::IsFailedPrecondition(error)) return error;
    catalog_.problems.push_back(ObjectError(name, error));
    return absl::OkStatus();
  }

  absl::Status ExtendOutdated() {
    for (pb::Manifest& history : catalog_.histories) {
      const int slots = slots_[ManifestCopyName(history)];
      if (slots < 2) CAIRN_RETURN_IF_ERROR(ExtendManifest(objects_, history));
      if (slots == 0) NoteLost(history.history(), "its other objects reach " + Describe(EndOf(history)));
    }
    return absl::OkStatus();
  }

  absl::Status AddUnlistedFolders() {
    for (const std::uint64_t history : folders_) {
      if (std::ranges::count(catalog_.histories, history, &pb::Manifest::history) > 0 ||
          catalog_.cold.contains(history))
        continue;
      const absl::StatusOr<pb::Manifest> made = ManifestOfBases(objects_, history);
      if (made.ok()) {
        catalog_.histories.push_back(*made);
        NoteLost(history, "only its base backups can be restored, without the changes after them");
      } else if (IsColdObject(made.status())) {
        catalog_.cold.emplace(history, made.status());
      } else if (!absl::IsNotFound(made.status())) {
        CAIRN_RETURN_IF_ERROR(Note(BaseFolder(history), made.status()));
      }
    }
    return absl::OkStatus();
  }

  void NoteLost(std::uint64_t history, std::string_view rest) {
    catalog_.problems.push_back(
        absl::DataLossError(fmt::format("history {:016x} has lost its manifests; {}", history, rest)));
  }

  ObjectStore& objects_;
  const CatalogScope scope_;
  std::string prefix_;
  std::vector<std::uint64_t> folders_;
  std::vector<std::string> copies_;
  std::map<std::string, int> slots_;  // A run's intact manifests, by the name of its copy.
  std::map<std::uint64_t, pb::Manifest> by_run_;
  Catalog catalog_;
};

}  // namespace

absl::StatusOr<Catalog> ReadCatalog(ObjectStore& objects, const CatalogScope& scope) {
  // The successor of a manifest that vanished may not be in the same listing.
  for (int attempts = 1;; ++attempts) {
    absl::StatusOr<Catalog> catalog = CatalogReader(objects, scope).Read();
    if (!absl::IsNotFound(catalog.status()) || attempts == 5) return catalog;
  }
}

std::string Catalog::IdOf(const pb::Manifest& history) const {
  const bool shared = std::ranges::count(histories, history.history(), &pb::Manifest::history) > 1;
  return fmt::format("{:016x}", shared ? LastRun(history).id() : history.history());
}

std::vector<std::uint64_t> Catalog::ColdHistories() const {
  std::vector<std::uint64_t> ids;
  for (const auto& [history, error] : cold) {
    if (std::ranges::count(histories, history, &pb::Manifest::history) == 0) ids.push_back(history);
  }
  return ids;
}

absl::StatusOr<std::vector<const pb::Manifest*>> Catalog::Find(std::string_view id) const {
  for (const std::uint64_t history : ColdHistories()) {
    if (histories.empty() || ParseHistoryId(id) == history) return cold.at(history);
  }
  if (histories.empty())
    return problems.empty() ? absl::NotFoundError("the destination holds no archive") : problems.front();
  std::vector<const pb::Manifest*> found;
  for (const pb::Manifest& history : histories) {
    if (id.empty() || id == IdOf(history)) found.push_back(&history);
  }
  if (!found.empty()) return found;
  return absl::NotFoundError(fmt::format("the archive has no history {}; it holds:{}", id, Describe()));
}

std::string Catalog::Describe() const {
  std::string text;
  for (const pb::Manifest& history : histories) {
    text += fmt::format("\n  history {} of cluster {:x}: ", IdOf(history), history.cluster());
    for (const pb::Span& span : history.spans()) {
      if (&span != &history.spans(0)) text += ", a gap, ";
      text += span.bases().empty()
                  ? "no base backup yet"
                  : archive::Describe(span.bases(0).position()) + " to " + archive::Describe(span.end());
    }
  }
  for (const std::uint64_t history : ColdHistories())
    text += fmt::format("\n  history {:016x}: in cold storage", history);
  return text;
}

std::string Describe(const pb::Position& position) {
  return fmt::format("revision {} ({})", position.revision(), FormatWallTime(WallTime{position.time()}));
}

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

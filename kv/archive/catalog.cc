#include "kv/archive/catalog.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>

#include "kv/model/stamp.h"

namespace cairn::kv::archive {
namespace {

// A leader confirms its leadership before each manifest, so a deposed one writes at most one that its
// successor has not read. A run that wrote more belongs to a copy of the cluster.
bool Supersedes(const pb::Manifest& later, const pb::Manifest& earlier) {
  if (&later == &earlier || later.history() != earlier.history()) return false;
  const pb::Run& run = LastRun(earlier);
  const auto continued = std::ranges::find(later.runs(), run.id(), &pb::Run::id);
  if (continued != later.runs().end()) return run.version() <= continued->version() + 1;
  if (EndOf(later).term() <= EndOf(earlier).term()) return false;
  const auto& bases = later.spans(0).bases();
  const bool expired = !bases.empty() && EndOf(earlier).time() < bases[0].position().time();
  return run.version() == 1 || expired;
}

absl::StatusOr<pb::Manifest> ReadManifest(ObjectStore& objects, const std::string& name) {
  CAIRN_ASSIGN_OR_RETURN(const std::string bytes, objects.Get(name, kMaxObjectBytes));
  CAIRN_ASSIGN_OR_RETURN(pb::Manifest manifest, DecodeManifest(bytes));
  if (name != ManifestName(manifest, LastRun(manifest).version()))
    return absl::DataLossError("it has the contents of another object");
  return manifest;
}

absl::StatusOr<Catalog> ReadCatalogOnce(ObjectStore& objects, std::string_view prefix) {
  CAIRN_ASSIGN_OR_RETURN(const std::vector<ObjectInfo> listed, objects.ListAll(std::string(prefix)));
  Catalog catalog;
  std::map<std::uint64_t, pb::Manifest> by_run;
  for (const ObjectInfo& object : listed) {
    const absl::StatusOr<pb::Manifest> read = ReadManifest(objects, object.name);
    if (read.ok()) {
      pb::Manifest& newest = by_run.try_emplace(LastRun(*read).id(), *read).first->second;
      if (LastRun(*read).version() > LastRun(newest).version()) newest = *read;
    } else if (absl::IsDataLoss(read.status()) || absl::IsFailedPrecondition(read.status())) {
      catalog.problems.push_back(ObjectError(object.name, read.status()));
    } else {
      return read.status();
    }
  }
  for (const auto& run : by_run) {
    const bool superseded =
        std::ranges::any_of(by_run, [&](const auto& other) { return Supersedes(other.second, run.second); });
    (superseded ? catalog.superseded : catalog.histories).push_back(run.second);
  }
  std::ranges::sort(catalog.histories, std::greater(),
                    [](const pb::Manifest& each) { return EndOf(each).time(); });
  return catalog;
}

}  // namespace

absl::StatusOr<Catalog> ReadCatalog(ObjectStore& objects, std::string_view prefix) {
  // The successor of a manifest that vanished may not be in the same listing.
  for (int attempts = 1;; ++attempts) {
    absl::StatusOr<Catalog> catalog = ReadCatalogOnce(objects, prefix);
    if (!absl::IsNotFound(catalog.status()) || attempts == 5) return catalog;
  }
}

std::string Catalog::IdOf(const pb::Manifest& history) const {
  const bool shared = std::ranges::count(histories, history.history(), &pb::Manifest::history) > 1;
  return fmt::format("{:016x}", shared ? LastRun(history).id() : history.history());
}

absl::StatusOr<std::vector<const pb::Manifest*>> Catalog::Find(std::string_view id) const {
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
  return text;
}

std::string Describe(const pb::Position& position) {
  return fmt::format("revision {} ({})", position.revision(), FormatWallTime(WallTime{position.time()}));
}

absl::Status ObjectError(const std::string& name, const absl::Status& error) {
  if (absl::IsNotFound(error)) return absl::DataLossError(name + " is missing");
  if (MessageOf(error).find(name) != std::string_view::npos) return error;
  return Annotate(error, absl::IsDataLoss(error) ? name + " is damaged" : name);
}

}  // namespace cairn::kv::archive

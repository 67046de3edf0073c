#include "kv/assembly/features.h"

#include <functional>
#include <utility>
#include <vector>

#include "kv/feature/diagnosis/diagnostics.h"
#include "kv/feature/etcd/format/export_store.h"
#include "kv/feature/etcd/takeover/part.h"
#include "kv/feature/profile/profiler.h"
#include "kv/feature/profile/routes.h"
#include "kv/feature/quota/parts.h"
#include "kv/feature/recovery/backup/backup_source.h"
#include "kv/feature/recovery/parts/archive.h"
#include "kv/feature/recovery/parts/backups.h"
#include "kv/feature/repair/part.h"
#include "kv/feature/ui/status_page.h"
#include "raft/base/status.h"

namespace cairn::kv::assembly {
namespace {

absl::StatusOr<std::unique_ptr<BackupStream>> OpenSnapshot(KvDatabase& database, SnapshotFormat format,
                                                           const BackupOrigin& origin) {
  CAIRN_ASSIGN_OR_RETURN(std::unique_ptr<StoreImage> image, database.MakeImage());
  if (format == SnapshotFormat::kEtcd) return etcd::OpenExportStream(std::move(image));
  return recovery::BackupSource::Open(std::move(image), origin);
}

// The features that have no lifecycle: the two formats of a snapshot, and the pages.
class Handlers final : public node::Part {
 public:
  explicit Handlers(const node::PartContext& member) : member_(member) {}

  void Extend(ApiDependencies& api) override {
    api.maintenance.open_snapshot = std::bind_front(OpenSnapshot, std::ref(member_.database()));
  }

  void Register(api::Backend& backend) override {
    backend.pages.emplace_back(ui::ServeStatusPage);
    if (!member_.settings.pprof) return;
    backend.pages.emplace_back(
        std::bind_front(&profile::ProfileRoutes::Serve, std::make_shared<profile::ProfileRoutes>(backend)));
  }

 private:
  const node::PartContext& member_;
};

class AllFeatures final : public node::Features {
 public:
  AllFeatures(const RepairHistory& repairs, std::optional<Damage>& repairable)
      : repairs_(repairs), repairable_(repairable) {}

  absl::Status Open(const Settings& settings) override {
    if (settings.pprof) profile::StartHeapSampling();
    return archive_.Open(settings);
  }

  [[nodiscard]] StoreObserver* store_observer() const override { return archive_.observer(); }
  void ReleaseHistory(absl::Duration timeout) override { archive_.ReleaseHistory(timeout); }

  absl::Status AddParts(node::PartContext& member, std::vector<std::unique_ptr<node::Part>>& parts) override {
    auto doctor = std::make_unique<diagnosis::DiagnosisPart>(member);
    const diagnosis::DiagnosisPart& diagnosis = *doctor;
    parts.push_back(std::move(doctor));
    CAIRN_ASSIGN_OR_RETURN(std::unique_ptr<node::Part> takeover, etcd::takeover::MakePart(member, diagnosis));
    parts.push_back(std::move(takeover));
    parts.push_back(archive_.MakePart(member));
    parts.push_back(quota::MakeRecount(member));
    parts.push_back(quota::MakeService(member));
    parts.push_back(repair::MakePart(member, repairs_, repairable_));
    parts.push_back(recovery::MakeBackups(member, archive_));
    parts.push_back(std::make_unique<Handlers>(member));
    return absl::OkStatus();
  }

 private:
  const RepairHistory& repairs_;
  std::optional<Damage>& repairable_;
  recovery::NodeArchive archive_;
};

}  // namespace

std::unique_ptr<node::Features> MakeFeatures(const RepairHistory& repairs,
                                             std::optional<Damage>& repairable) {
  return std::make_unique<AllFeatures>(repairs, repairable);
}

}  // namespace cairn::kv::assembly

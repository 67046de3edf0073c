#pragma once

#include <memory>
#include <optional>

#include "cairn/diagnosis.pb.h"
#include "kv/api/admin/metric_families.h"
#include "kv/apply/database.h"
#include "kv/config/settings.h"
#include "kv/feature/etcd/takeover/source_snapshot.h"
#include "kv/tls/source.h"

namespace cairn::kv::etcd::takeover {

class ForwardedCalls;

// All that a member runs for --follow-etcd (docs/internals/migration.md). Start() and Stop() are for its
// owner's thread; the rest is thread-safe.
class Takeover {
 public:
  // The references must outlive it. `hub` gets the revisions that feed() receives.
  // `tls` is null for an etcd without TLS. REQUIRES: settings.follow.
  static absl::StatusOr<std::unique_ptr<Takeover>> Create(const Settings& settings,
                                                          std::shared_ptr<tls::CredentialsSource> tls,
                                                          raft::Group& group, KvDatabase& database,
                                                          RevisionFeed& hub, const Scratch& scratch);
  virtual ~Takeover() = default;

  // The database must use the first, and the API the others.
  virtual RevisionFeed& feed() = 0;
  virtual raft::Group& group() = 0;
  virtual ForwardedCalls& calls() = 0;

  virtual void Start() = 0;
  // Fails all requests and waits for the jobs. Call it before the group stops.
  virtual void Stop() = 0;

  // Fails if the cluster has data of its own.
  [[nodiscard]] virtual absl::Status CheckUsable() const = 0;
  [[nodiscard]] virtual std::int64_t lag_revisions() const = 0;
  // False only once the leader's copying has failed too: a probe also times out behind a download.
  [[nodiscard]] virtual std::optional<bool> reaches_etcd() const = 0;
  virtual void Describe(cairn::v1::MemberDetails& details) const = 0;
};

// `takeover` may be null.
void AddMigrationMetrics(FollowPhase phase, const Takeover* takeover, api::MetricFamilies& out);

}  // namespace cairn::kv::etcd::takeover

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <chrono>
#include <cstdint>
#include <memory>
#include <set>
#include <stop_token>
#include <string>
#include <utility>
#include <vector>

#include "cairn/repair.pb.h"
#include "kv/config/urls.h"
#include "kv/integrity/damage.h"
#include "kv/membership/peer_caller.h"
#include "kv/node/parts/parts.h"
#include "kv/store/schema/schema.h"
#include "raft/base/status.h"
#include "raft/thread/job.h"

namespace cairn::kv::node {
namespace {

// Tells a peer port that shares its CA with the clients which hosts are the members'. It does so only while
// the client port limits what a certificate of that CA may do, since otherwise the rule would protect
// nothing.
class PeerAdmission final : public Part {
 public:
  explicit PeerAdmission(const PartContext& member) : member_(member), source_(*member.tls.peer()) {
    AddHosts(member.settings.advertise_peer_urls);
    for (const ClusterEntry& entry : member.settings.initial_cluster) AddHosts(entry.urls);
  }

  // The source outlives this member, whose hosts would keep out the leader of the next one.
  ~PeerAdmission() override { source_.SetMemberHosts({}).IgnoreError(); }

  absl::Status Update() {
    if (const auto members = member_.database().members(); std::exchange(members_, members) != members)
      AddHostsOf(*members);
    const tls::Policy& clients = *member_.settings.client_tls;
    std::set<std::string> hosts;
    if (member_.database().auth()->enabled || !clients.allowed_hosts.empty() || !clients.crl_file.empty()) {
      const absl::MutexLock lock(&mu_);
      hosts = hosts_;
    }
    return Annotate(source_.SetMemberHosts(hosts), "TLS of the peer port");
  }

  void Start() override { job_ = Job(std::bind_front(&PeerAdmission::Run, this)); }
  absl::Status Step(const Tick& /*tick*/) override { return Update(); }
  void Stop(Stage stage, bool /*graceful*/) override {
    if (stage == Stage::kServing) job_.Stop();
  }

 private:
  static constexpr std::chrono::seconds kInterval{1};
  static constexpr std::chrono::seconds kCallTimeout{3};

  void AddHosts(const std::vector<std::string>& urls) {
    const absl::MutexLock lock(&mu_);
    for (const std::string& text : urls) {
      if (const absl::StatusOr<Url> url = ParseUrl(text); url.ok()) hosts_.insert(url->host);
    }
  }

  void AddHostsOf(const Members& members) {
    for (const MemberInfo& each : members.members) AddHosts(each.peer_urls);
    for (const MemberInfo& each : members.retired) AddHosts(each.peer_urls);
  }

  // The leader may have joined while this member was down. It is then rejected here, and cannot send the
  // entry that adds it.
  Job::Pause Run(const std::stop_token& stop) {
    const std::uint64_t before = std::exchange(rejected_, source_.failures());
    if (rejected_ != before && !member_.replica.has_leader()) AskForMembers(stop);
    return kInterval;
  }

  // A running member responds to the `conversion` call with its members, and changes nothing. Unlike
  // MemberList, that call needs no login.
  void AskForMembers(const std::stop_token& stop) {
    const DirectoryOwner& self = member_.storage.identity();
    v1::RepairRequest request;
    request.set_cluster(self.cluster.value());
    request.set_member(self.member.value());
    request.set_incarnation(self.incarnation.value());
    request.mutable_conversion();
    std::set<std::string> urls;
    const std::shared_ptr<const Members> known = member_.database().members();
    for (const MemberInfo& peer : known->members) {
      if (peer.id != self.member) urls.insert(peer.peer_urls.begin(), peer.peer_urls.end());
    }
    PeerCaller caller(member_.tls.outbound(), stop);
    for (const auto& [url, response] : caller.CallAll<v1::RepairResponse>(
             urls, {.path = kRepairPath, .message = request, .timeout = kCallTimeout})) {
      if (!response.ok()) continue;
      if (const absl::StatusOr<Members> members = schema::DecodeMembers(response->members()); members.ok())
        AddHostsOf(*members);
    }
  }

  const PartContext& member_;
  tls::CredentialsSource& source_;
  std::shared_ptr<const Members> members_;  // As the main thread last saw them.
  absl::Mutex mu_;
  // Former members stay, because they learn of their removal from a response on the peer port.
  std::set<std::string> hosts_ ABSL_GUARDED_BY(mu_);
  std::uint64_t rejected_ = 0;  // The job's own.
  Job job_;
};

}  // namespace

absl::StatusOr<std::unique_ptr<Part>> MakePeerAdmission(const PartContext& member) {
  const std::shared_ptr<tls::CredentialsSource>& source = member.tls.peer();
  if (source == nullptr || !source->current()->policy().excludes_clients) return std::make_unique<Part>();
  auto admission = std::make_unique<PeerAdmission>(member);
  CAIRN_RETURN_IF_ERROR(admission->Update());
  return admission;
}

}  // namespace cairn::kv::node

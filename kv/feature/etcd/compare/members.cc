#include "kv/feature/etcd/compare/members.h"

#include <absl/strings/numbers.h>
#include <absl/strings/str_split.h>
#include <absl/synchronization/notification.h>
#include <fmt/format.h>

#include <algorithm>
#include <map>

#include "raft/thread/thread.h"

namespace cairn::kv::etcd::compare {

absl::StatusOr<std::vector<absl::Status>> RunTasks(std::size_t count, absl::FunctionRef<absl::Status()> check,
                                                   Task task) {
  CAIRN_RETURN_IF_ERROR(check());
  std::vector<absl::Status> results(count);
  std::vector<absl::Notification> done(count);
  std::vector<Thread> threads;
  threads.reserve(count);
  for (std::size_t i = 0; i < count; ++i) {
    threads.emplace_back(Thread::kInheritedName, [&, i](const std::stop_token& stop) {
      results[i] = task(i, stop);
      done[i].Notify();
    });
  }
  for (const absl::Notification& each : done) {
    while (!each.WaitForNotificationWithTimeout(absl::Milliseconds(20))) CAIRN_RETURN_IF_ERROR(check());
  }
  threads.clear();
  return results;
}

namespace {

// Calls that find the members behind a URL: if it may be a proxy, and if it is one.
constexpr int kProbesOfAlias = 4;
constexpr int kProbesOfProxy = 48;

// What responds at one of the given URLs.
struct UrlProbe {
  [[nodiscard]] bool proxy() const { return hides_list || seen.size() > 1; }

  Connection connection;
  std::map<std::uint64_t, pb::StatusResponse> statuses;  // Of the members on `connection`.
  std::set<std::uint64_t> seen;  // A TCP balancer may lead another connection to another member.
  pb::MemberListResponse list;
  bool hides_list = false;
};

Connection ConnectTo(const client::Endpoint& endpoint, const EtcdEndpoints& access) {
  return {.etcd = std::make_shared<client::Client>(std::vector{endpoint}, access.channel),
          .call = access.call};
}

absl::StatusOr<pb::StatusResponse> StatusAt(const Connection& connection, const std::stop_token& stop) {
  return connection.Read(&pb::Maintenance::Stub::Status, pb::StatusRequest(), stop);
}

// Logs in only if the server demands it: a learner accepts no login, and the URL may be another cluster's.
absl::StatusOr<pb::StatusResponse> Identify(const client::Endpoint& endpoint, EtcdEndpoints access,
                                            const Connection& with_login, const std::stop_token& stop) {
  access.channel.user = access.channel.password = access.channel.token = "";
  absl::StatusOr<pb::StatusResponse> status = StatusAt(ConnectTo(endpoint, access), stop);
  return IsAuthRefusal(client::ErrorOf(status.status())) ? StatusAt(with_login, stop) : status;
}

absl::Status ProbeUrl(const client::Endpoint& endpoint, const EtcdEndpoints& access,
                      const std::stop_token& stop, UrlProbe& probe) {
  probe.connection = ConnectTo(endpoint, access);
  CAIRN_ASSIGN_OR_RETURN(pb::StatusResponse status, Identify(endpoint, access, probe.connection, stop));
  probe.statuses[status.header().member_id()] = status;
  probe.seen.insert(status.header().member_id());
  if (status.islearner()) return absl::OkStatus();
  CAIRN_ASSIGN_OR_RETURN(
      probe.list, probe.connection.Read(&pb::Cluster::Stub::MemberList, pb::MemberListRequest(), stop));
  // etcd's grpc-proxy lists itself, without an ID.
  probe.hides_list = probe.list.members().empty() || probe.list.members(0).id() == 0;
  if (probe.hides_list) probe.list.Clear();
  probe.statuses.clear();
  for (int i = 0; i < (probe.proxy() ? kProbesOfProxy : kProbesOfAlias); ++i) {
    CAIRN_ASSIGN_OR_RETURN(status, StatusAt(probe.connection, stop));
    probe.seen.insert(status.header().member_id());
    probe.statuses[status.header().member_id()] = status;
  }
  return absl::OkStatus();
}

EtcdMemberInfo& MemberWithId(std::uint64_t id, EtcdMemberList& cluster) {
  const auto known = std::ranges::find(cluster.members, id, &EtcdMemberInfo::id);
  if (known != cluster.members.end()) return *known;
  EtcdMemberInfo& added = cluster.members.emplace_back();
  added.id = id;
  added.name = fmt::format("{:x}", id);
  return added;
}

absl::Status AddProbe(const UrlProbe& probe, const absl::Status& failure, EtcdMemberList& cluster) {
  GivenEndpoint endpoint{
      .url = probe.connection.url(), .members = probe.seen, .proxy = probe.proxy(), .failure = failure};
  for (const auto& [id, status] : probe.statuses) {
    if (cluster.members.empty()) cluster.cluster_id = status.header().cluster_id();
    if (status.header().cluster_id() != cluster.cluster_id) {
      return absl::FailedPreconditionError(
          fmt::format("the endpoints lead to two clusters: {} belongs to {:x}, not to {:x}", endpoint.url,
                      status.header().cluster_id(), cluster.cluster_id));
    }
    EtcdMemberInfo& member = MemberWithId(id, cluster);
    if (member.found() && !member.connection.balanced) continue;
    member.connection = probe.connection;
    member.connection.member = id;
    member.connection.balanced = probe.proxy();
    member.status = status;
    member.learner = status.islearner();
  }
  for (const pb::Member& listed : probe.list.members()) {
    cluster.listed = true;
    EtcdMemberInfo& member = MemberWithId(listed.id(), cluster);
    if (!listed.name().empty()) member.name = listed.name();
    if (!member.found()) member.learner = listed.islearner();
    member.advertised_urls.assign(listed.clienturls().begin(), listed.clienturls().end());
    member.peer_urls.assign(listed.peerurls().begin(), listed.peerurls().end());
  }
  cluster.endpoints.push_back(std::move(endpoint));
  return absl::OkStatus();
}

// Looks for members at their advertised URLs.
struct AdvertisedSearch {
  absl::Status Find(const std::stop_token& stop, EtcdMemberInfo& member) const {
    if (member.found() && !member.connection.balanced) return absl::OkStatus();
    absl::Status status = absl::UnavailableError("it advertises no client URL");
    for (const std::string& url : member.advertised_urls) {
      status = Annotate(TryUrl(url, stop, member), url);
      if (status.ok()) break;
    }
    return member.found() ? absl::OkStatus() : status;
  }

  absl::Status TryUrl(const std::string& url, const std::stop_token& stop, EtcdMemberInfo& member) const {
    CAIRN_ASSIGN_OR_RETURN(const client::Endpoint endpoint, client::ParseEndpoint(url, access.tls));
    if (needs_tls && endpoint.tls == nullptr)
      return absl::UnavailableError("it has no TLS, unlike the given endpoints");
    Connection connection = ConnectTo(endpoint, access);
    CAIRN_ASSIGN_OR_RETURN(pb::StatusResponse status, Identify(endpoint, access, connection, stop));
    if (status.header().cluster_id() != cluster_id || status.header().member_id() != member.id)
      return absl::UnavailableError("another server responds there");
    member.connection = std::move(connection);
    member.connection.member = member.id;
    member.status = std::move(status);
    return absl::OkStatus();
  }

  const EtcdEndpoints& access;
  std::uint64_t cluster_id;
  bool needs_tls;
};

bool KnowsAuthStatus(const EtcdMemberInfo& member) { return member.series() >= kFirstWithAuthStatus; }

}  // namespace

std::optional<Series> EtcdMemberInfo::series() const {
  const std::vector<std::string> parts = absl::StrSplit(status.version(), '.');
  Series number;
  if (parts.size() < 2 || !absl::SimpleAtoi(parts[0], &number.first) ||
      !absl::SimpleAtoi(parts[1], &number.second))
    return std::nullopt;
  return number;
}

std::size_t EtcdMemberList::majority() const {
  return static_cast<std::size_t>(std::ranges::count(members, false, &EtcdMemberInfo::learner)) / 2 + 1;
}

const EtcdMemberInfo* EtcdMemberList::Find(std::string_view name) const {
  const auto matches = [&](const EtcdMemberInfo& each) {
    return name == each.name || name == fmt::format("{:x}", each.id) ||
           name == fmt::format("{:016x}", each.id);
  };
  return std::ranges::count_if(members, matches) == 1 ? &*std::ranges::find_if(members, matches) : nullptr;
}

bool EtcdMemberList::AllKnowAuthStatus() const {
  return listed && std::ranges::all_of(members, KnowsAuthStatus);
}

absl::StatusOr<EtcdMemberList> FindMembers(const EtcdEndpoints& access, const Progress& progress) {
  const auto check = [&] { return progress("finding etcd's members", 0, 1); };
  std::vector<client::Endpoint> given;
  for (const std::string& url : access.urls) {
    CAIRN_ASSIGN_OR_RETURN(given.emplace_back(), client::ParseEndpoint(url, access.tls));
  }
  std::vector<UrlProbe> probes(given.size());
  const auto probe = [&](std::size_t i, const std::stop_token& stop) {
    return ProbeUrl(given[i], access, stop, probes[i]);
  };
  CAIRN_ASSIGN_OR_RETURN(std::vector<absl::Status> results, RunTasks(given.size(), check, probe));
  EtcdMemberList cluster;
  absl::Status failure;
  for (std::size_t i = 0; i < given.size(); ++i) {
    CAIRN_RETURN_IF_ERROR(AddProbe(probes[i], results[i], cluster));
    if (failure.ok() || (absl::IsUnavailable(failure) && !results[i].ok())) failure = results[i];
  }
  if (!cluster.listed && std::ranges::none_of(probes, &UrlProbe::hides_list))
    return failure.ok() ? absl::FailedPreconditionError("the endpoints lead only to learners") : failure;

  const AdvertisedSearch search{
      .access = access,
      .cluster_id = cluster.cluster_id,
      .needs_tls = std::ranges::all_of(given, [](const auto& each) { return each.tls != nullptr; })};
  const auto find = [&](std::size_t i, const std::stop_token& stop) {
    return search.Find(stop, cluster.members[i]);
  };
  CAIRN_ASSIGN_OR_RETURN(results, RunTasks(cluster.members.size(), check, find));
  for (std::size_t i = 0; i < results.size(); ++i) cluster.members[i].failure = results[i];
  std::ranges::sort(cluster.members, {}, &EtcdMemberInfo::name);
  return cluster;
}

}  // namespace cairn::kv::etcd::compare

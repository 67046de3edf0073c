#include "jepsen/cluster/cluster.h"

#include <fmt/format.h>

#include <algorithm>
#include <filesystem>
#include <optional>
#include <random>
#include <system_error>
#include <utility>

#include "jepsen/cluster/clients.h"
#include "jepsen/cluster/mutual_tls.h"
#include "jepsen/cluster/ports.h"
#include "raft/base/files.h"
#include "raft/base/join_text.h"
#include "raft/base/status.h"

namespace cairn::jepsen {
namespace {

using std::chrono::milliseconds;
namespace pb = kv::client::pb;

constexpr milliseconds kMemberChangeTimeout{60'000};

kv::client::CallOptions ShortCallOptions(milliseconds timeout) {
  kv::client::CallOptions options;
  options.timeout = timeout;
  options.dial_timeout = timeout;
  options.backoff = {.first = milliseconds(10), .last = milliseconds(50)};
  return options;
}

absl::Status PrepareDisk(ServerNode& node, const ClusterOptions& options) {
  const std::string& directory = node.config().directory;
  if (options.small_disks_mib > 0) {
    CAIRN_ASSIGN_OR_RETURN(std::unique_ptr<SmallDisk> disk,
                           SmallDisk::Mount(directory, options.small_disks_mib));
    node.set_disk(std::move(disk));
  }
  std::error_code error;
  std::filesystem::create_directories(directory, error);
  if (error) return absl::UnavailableError(fmt::format("cannot create {}: {}", directory, error.message()));
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<std::string> WriteJoinSecret(const std::string& directory, const std::string& name) {
  std::random_device random;
  CAIRN_RETURN_IF_ERROR(files::MakeDirectory(directory));
  CAIRN_RETURN_IF_ERROR(files::Replace(directory, name, fmt::format("{:08x}{:08x}", random(), random())));
  return fmt::format("--join-secret-file={}/{}", directory, name);
}

absl::StatusOr<std::unique_ptr<TortureCluster>> TortureCluster::Create(const ClusterOptions& options) {
  std::unique_ptr<TortureCluster> cluster(new TortureCluster());
  cluster->options_ = options;
  const bool has_proxies = !options.bare && options.namespaces == nullptr;
  CAIRN_ASSIGN_OR_RETURN(const std::vector<std::uint16_t> ports, FreePorts(4 * options.nodes));
  if (options.archive)
    CAIRN_RETURN_IF_ERROR(cluster->archive_.emplace(options.directory + "/archive").Create());
  std::vector<std::string> common_flags = options.flags;
  if (options.self_managed) {
    common_flags.emplace_back("--self-managed");
    CAIRN_ASSIGN_OR_RETURN(common_flags.emplace_back(), WriteJoinSecret(options.directory, "join-secret"));
  }
  std::vector<Member> members;
  std::vector<kv::client::Endpoint> hidden_endpoints;
  for (std::size_t i = 0; i < options.nodes; ++i) {
    const std::string name = fmt::format("{}{}", options.name_prefix, i + 1);
    NodeConfig config{.name = name,
                      .client_port = ports[4 * i],
                      .hidden_port = ports[4 * i + 3],
                      .peer_port = ports[4 * i + 1],
                      .proxy_port = ports[4 * i + (has_proxies ? 2 : 1)],
                      .directory = fmt::format("{}/{}", options.directory, name),
                      .log = fmt::format("{}/{}.log", options.logs, name),
                      .gated = !options.bare,
                      .secure = options.secure};
    if (options.namespaces != nullptr) {
      config.address = Namespaces::AddressOf(i);
      config.network = options.namespaces->descriptor(i);
    }
    MutualTls mutual_tls;
    if (options.secure) {
      CAIRN_ASSIGN_OR_RETURN(mutual_tls, PrepareMutualTls(options.directory + "/certs", config.address));
    }
    std::vector<std::string> flags = mutual_tls.server_flags;
    if (options.archive) std::ranges::copy(cluster->archive().flags(), std::back_inserter(flags));
    flags.insert(flags.end(), common_flags.begin(), common_flags.end());
    CAIRN_ASSIGN_OR_RETURN(kv::client::Endpoint endpoint,
                           kv::client::ParseEndpoint(config.url(config.client_port), mutual_tls.client));
    cluster->endpoints_.push_back(std::move(endpoint));
    CAIRN_ASSIGN_OR_RETURN(hidden_endpoints.emplace_back(),
                           kv::client::ParseEndpoint(config.url(config.hidden_port), mutual_tls.client));
    members.push_back({.config = std::move(config),
                       .program = {.server = options.server, .flags = std::move(flags)},
                       .environment = options.environment});
  }
  Links* const links = options.namespaces != nullptr ? &options.namespaces->links() : nullptr;
  CAIRN_RETURN_IF_ERROR(cluster->Open(members, NewClusterToken(), options.seed, links));
  for (std::size_t i = 0; i < options.nodes; ++i)
    CAIRN_RETURN_IF_ERROR(PrepareDisk(cluster->node(i), options));
  cluster->client_ = std::make_unique<kv::client::Client>(cluster->endpoints_);
  cluster->hidden_client_ = std::make_unique<kv::client::Client>(std::move(hidden_endpoints));
  return cluster;
}

std::unique_ptr<TortureCluster> TortureCluster::Connect(std::vector<kv::client::Endpoint> endpoints,
                                                        const kv::client::ChannelOptions& options) {
  std::unique_ptr<TortureCluster> cluster(new TortureCluster());
  cluster->endpoints_ = std::move(endpoints);
  cluster->client_ = std::make_unique<kv::client::Client>(cluster->endpoints_, options);
  return cluster;
}

absl::Status TortureCluster::TryWrite(std::size_t node, const kv::client::CallOptions& options) {
  pb::DeleteRangeRequest request;
  request.set_key("cairn-torture/absent");
  kv::client::Client& client = client_for(node);
  return client.caller()
      .Call(kv::client::CallKind::kWrite, options, node, request, &pb::KV::Stub::DeleteRange)
      .status();
}

absl::Status TortureCluster::WaitServing(std::size_t node, milliseconds timeout) {
  const auto end = std::chrono::steady_clock::now() + timeout;
  absl::Status last;
  while (!interrupted) {
    last = client_for(node).maintenance().Health(node, ShortCallOptions(milliseconds(1000)));
    if (last.ok()) return last;
    CAIRN_RETURN_IF_ERROR(CheckAlive());
    if (std::chrono::steady_clock::now() > end) {
      return absl::DeadlineExceededError(
          fmt::format("n{} does not serve after {} ms: {}", node + 1, timeout.count(), MessageOf(last)));
    }
    Pause(milliseconds(20));
  }
  return absl::CancelledError("interrupted");
}

absl::Status TortureCluster::WaitAllServing(milliseconds timeout) {
  const auto end = std::chrono::steady_clock::now() + timeout;
  for (std::size_t i = 0; i < size(); ++i) {
    const auto left = std::chrono::duration_cast<milliseconds>(end - std::chrono::steady_clock::now());
    CAIRN_RETURN_IF_ERROR(WaitServing(i, std::max(left, milliseconds(1))));
  }
  return absl::OkStatus();
}

absl::StatusOr<pb::StatusResponse> TortureCluster::StatusOf(std::size_t node) {
  return client_for(node).maintenance().Status(node, ShortCallOptions(milliseconds(300)));
}

absl::StatusOr<std::size_t> TortureCluster::FindLeader(milliseconds timeout) {
  return FindAgreedLeader(size(), [this](std::size_t member) { return StatusOf(member); }, timeout);
}

std::vector<ServerLog> TortureCluster::FollowLogs() const {
  std::vector<ServerLog> logs;
  for (const std::unique_ptr<ServerNode>& node : nodes()) logs.emplace_back(node->config().log).NewLines();
  return logs;
}

absl::Status TortureCluster::CheckAlive() {
  for (const std::unique_ptr<ServerNode>& node : nodes()) {
    const std::optional<ExitStatus> end = node->PollExit();
    if (!end || node->may_exit()) continue;
    return absl::InternalError(fmt::format("{} {} unexpectedly: see {}", node->config().name,
                                           end->description(), node->config().log));
  }
  return absl::OkStatus();
}

absl::Status TortureCluster::RunFor(milliseconds time) {
  constexpr milliseconds kStep{50};
  for (; time > milliseconds(0); time -= kStep) {
    const auto from = std::chrono::steady_clock::now();
    if (!Pause(kStep)) return absl::CancelledError("interrupted");
    CAIRN_RETURN_IF_ERROR(CheckAlive());
    // A longer sleep counts no more: an overloaded machine delays the servers too.
    for (const std::unique_ptr<ServerNode>& node : nodes()) {
      if (node->unimpaired()) node->rollback_log().Worked(from, kStep);
    }
  }
  return absl::OkStatus();
}

absl::Status TortureCluster::Await(const std::string& what, milliseconds timeout,
                                   absl::FunctionRef<bool()> condition) {
  absl::Status alive;
  const bool ended = PollUntil(timeout, [&] {
    alive = CheckAlive();
    return !alive.ok() || condition();
  });
  if (ended) return alive;
  if (interrupted) return absl::CancelledError("interrupted");
  return absl::DeadlineExceededError(
      fmt::format("timed out after {} ms waiting for {}", timeout.count(), what));
}

// ---- Members ----

absl::Status TortureCluster::Retry(absl::FunctionRef<absl::Status()> change) {
  const auto end = std::chrono::steady_clock::now() + kMemberChangeTimeout;
  while (true) {
    absl::Status status = change();
    if (status.ok() || interrupted || std::chrono::steady_clock::now() > end) return status;
    CAIRN_RETURN_IF_ERROR(CheckAlive());
    Pause(milliseconds(100));
  }
}

absl::StatusOr<std::uint64_t> TortureCluster::MemberId(std::size_t node) {
  CAIRN_ASSIGN_OR_RETURN(const pb::MemberListResponse list, client_->cluster().MemberList());
  const std::string url = nodes()[node]->config().peer_url();
  for (const pb::Member& member : list.members()) {
    if (std::ranges::contains(member.peerurls(), url)) return member.id();
  }
  return absl::NotFoundError(fmt::format("n{} is not a member", node + 1));
}

absl::Status TortureCluster::RemoveMember(std::size_t node) {
  // Each attempt looks up the ID, since an earlier one may have succeeded with its response lost.
  return Retry([&]() -> absl::Status {
    const absl::StatusOr<std::uint64_t> id = MemberId(node);
    if (absl::IsNotFound(id.status())) return absl::OkStatus();
    if (!id.ok()) return id.status();
    return client_->cluster().MemberRemove(*id).status();
  });
}

absl::StatusOr<std::uint64_t> TortureCluster::AddLearner(std::size_t node) {
  ServerNode& joiner = *nodes()[node];
  CAIRN_RETURN_IF_ERROR(joiner.Wipe());
  std::uint64_t id = 0;
  pb::MemberListResponse list;
  CAIRN_RETURN_IF_ERROR(Retry([&]() -> absl::Status {
    absl::StatusOr<std::uint64_t> known = MemberId(node);
    if (absl::IsNotFound(known.status())) {
      CAIRN_ASSIGN_OR_RETURN(
          const pb::MemberAddResponse added,
          client_->cluster().MemberAdd({joiner.config().peer_url()}, kv::client::MemberKind::kLearner));
      known = added.member().id();
    }
    if (!known.ok()) return known.status();
    id = *known;
    CAIRN_ASSIGN_OR_RETURN(list, client_->cluster().MemberList());
    return absl::OkStatus();
  }));
  std::vector<std::string> members;
  for (const std::unique_ptr<ServerNode>& one : nodes()) {
    const std::string url = one->config().peer_url();
    const bool is_member = std::ranges::any_of(list.members(), [&](const pb::Member& member) {
      return std::ranges::contains(member.peerurls(), url);
    });
    if (is_member) members.push_back(fmt::format("{}={}", one->config().name, url));
  }
  joiner.SetMembership({.initial_cluster = JoinText(members, ","), .joins = true});
  CAIRN_RETURN_IF_ERROR(Start(node));
  return id;
}

absl::Status TortureCluster::AddMember(std::size_t node) {
  CAIRN_ASSIGN_OR_RETURN(const std::uint64_t id, AddLearner(node));
  return Promote(id);
}

absl::Status TortureCluster::ReplaceMember(std::size_t node) {
  CAIRN_ASSIGN_OR_RETURN(const std::uint64_t old_member, RetryForValue([&] { return MemberId(node); }));
  // The old member gives up its URL for one on which nothing listens.
  const NodeConfig& config = nodes()[node]->config();
  CAIRN_RETURN_IF_ERROR(Retry([&] {
    if (absl::IsNotFound(MemberId(node).status())) return absl::OkStatus();
    return client_->cluster().MemberUpdate(old_member, {config.url(config.hidden_port)}).status();
  }));
  CAIRN_ASSIGN_OR_RETURN(const std::uint64_t learner, AddLearner(node));
  return Retry([&]() -> absl::Status {
    CAIRN_ASSIGN_OR_RETURN(const pb::MemberListResponse list, client_->cluster().MemberList());
    if (std::ranges::count(list.members(), old_member, &pb::Member::id) == 0) return absl::OkStatus();
    return client_->cluster().MemberReplace(old_member, learner).status();
  });
}

absl::Status TortureCluster::Promote(std::uint64_t learner) {
  // Promotion is rejected until the learner has caught up.
  return Retry([&]() -> absl::Status {
    absl::Status promoted = client_->cluster().MemberPromote(learner).status();
    if (promoted.ok()) return promoted;
    CAIRN_ASSIGN_OR_RETURN(const pb::MemberListResponse now, client_->cluster().MemberList());
    const bool votes = std::ranges::any_of(now.members(), [&](const pb::Member& member) {
      return member.id() == learner && !member.islearner();
    });
    return votes ? absl::OkStatus() : promoted;
  });
}

}  // namespace cairn::jepsen

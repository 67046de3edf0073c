#include <absl/status/statusor.h>
#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "cmd/cairnctl/cli/command.h"
#include "cmd/cairnctl/cli/destination.h"
#include "cmd/cairnctl/cli/progress.h"
#include "cmd/cairnctl/output/go_text.h"
#include "kv/auth/change.h"
#include "kv/client/auth.h"
#include "kv/client/client.h"
#include "kv/feature/etcd/compare/comparison.h"
#include "kv/feature/etcd/compare/members.h"
#include "kv/feature/etcd/compare/sorted_join.h"
#include "kv/model/progress.h"
#include "kv/model/range.h"
#include "raft/base/join_text.h"
#include "raft/base/status.h"

namespace cairn::ctl {
namespace {

// The result of `migrate verify`.
struct ClusterComparison {
  std::int64_t revision = 0;  // The revision at which keys were compared.
  std::int64_t keys = 0;
  std::int64_t leases = 0;
  std::int64_t users = 0;
  std::int64_t roles = 0;
  std::int64_t differences = 0;
  std::vector<std::string> examples;  // The first differences. They hold no values, which may be secrets.
  std::vector<std::string> warnings;
};

struct ClusterToCompare {
  std::string_view name;
  kv::client::Client& client;
  kv::etcd::compare::EtcdEndpoints access;
  std::string trusted_member;  // Stands for the cluster, whatever the others hold. May be empty.
};

namespace api = etcdserverpb;

constexpr std::size_t kExamplesMax = 20;

// One of the two clusters.
struct ComparedCluster {
  // Reads an arbitrary key to get a response header.
  [[nodiscard]] absl::StatusOr<api::ResponseHeader> Header() const {
    api::RangeRequest request;
    request.set_key(std::string(1, '\0'));
    CAIRN_ASSIGN_OR_RETURN(const api::RangeResponse response, Annotated(client.kv().Get(request, call)));
    return response.header();
  }

  template <typename T>
  [[nodiscard]] absl::StatusOr<T> Annotated(absl::StatusOr<T> result) const {
    if (!result.ok()) return Annotate(result.status(), name);
    return result;
  }

  std::string_view name;
  kv::client::Client& client;
  const kv::client::CallOptions& call;
};

// All keys at one revision, a page at a time. Raises `total` to their number.
kv::etcd::compare::SortedItems<mvccpb::KeyValue> KeysOf(const ComparedCluster& cluster, std::int64_t revision,
                                                        std::int64_t& total) {
  api::RangeRequest request;
  request.set_key(std::string(1, '\0'));
  request.set_range_end(request.key());
  request.set_revision(revision);
  request.set_limit(16);
  while (true) {
    const auto page = cluster.Annotated(cluster.client.kv().Get(request, cluster.call));
    if (absl::IsResourceExhausted(page.status()) && request.limit() > 1) {
      request.set_limit(request.limit() / 2);
      continue;
    }
    if (!page.ok()) co_yield page.status();
    if (!page.ok() || page->kvs().empty()) co_return;
    total = std::max(total, page->count());
    for (const mvccpb::KeyValue& kv : page->kvs()) co_yield &kv;
    if (!page->more()) co_return;
    request.set_key(page->kvs().rbegin()->key() + '\0');
    // Large pages, of about 16 MiB, because a server counts all remaining keys for each.
    const std::int64_t fitting =
        (std::int64_t{page->kvs_size()} << 24) / static_cast<std::int64_t>(page->ByteSizeLong());
    request.set_limit(std::clamp<std::int64_t>(std::min(fitting, 2 * request.limit()), 1, 10'000));
  }
}

// By name: a user's roles, or the keys that a role can read and write.
using Users = std::map<std::string, std::set<std::string>>;
using Roles = std::map<std::string, std::pair<kv::KeyIntervals, kv::KeyIntervals>>;

absl::StatusOr<Users> UsersOf(const ComparedCluster& cluster) {
  kv::client::Auth auth(cluster.client.caller());
  CAIRN_ASSIGN_OR_RETURN(const auto list, cluster.Annotated(auth.UserList(cluster.call)));
  Users users;
  for (const std::string& name : list.users()) {
    CAIRN_ASSIGN_OR_RETURN(const auto user, cluster.Annotated(auth.UserGet(name, cluster.call)));
    users[name].insert(user.roles().begin(), user.roles().end());
  }
  return users;
}

// Asks each endpoint until one responds.
absl::StatusOr<bool> RunsCairn(const ComparedCluster& cluster) {
  absl::Status status;
  for (std::size_t endpoint = 0; endpoint < cluster.client.endpoints().size(); ++endpoint) {
    status = cluster.client.maintenance().Version(endpoint, cluster.call).status();
    if (status.ok() || absl::IsUnimplemented(status)) return status.ok();
  }
  return Annotate(status, cluster.name);
}

absl::StatusOr<Roles> RolesOf(const ComparedCluster& cluster) {
  kv::client::Auth auth(cluster.client.caller());
  CAIRN_ASSIGN_OR_RETURN(const auto list, cluster.Annotated(auth.RoleList(cluster.call)));
  Roles roles;
  for (const std::string& name : list.roles()) {
    auto& [readable, writable] = roles[name];
    if (name == "root") continue;  // Always has full access, which etcd versions report differently.
    CAIRN_ASSIGN_OR_RETURN(const auto role, cluster.Annotated(auth.RoleGet(name, cluster.call)));
    for (authpb::Permission permission : role.perm()) {
      if (permission.key().empty() && !permission.range_end().empty()) {
        CAIRN_ASSIGN_OR_RETURN(const bool is_lowest_key, RunsCairn(cluster));
        if (is_lowest_key) permission.set_key(std::string(1, '\0'));
      }
      if (!kv::auth::GrantsAccessInEtcd(permission)) continue;
      if (permission.permtype() != authpb::Permission::WRITE)
        readable.Add(permission.key(), permission.range_end());
      if (permission.permtype() != authpb::Permission::READ)
        writable.Add(permission.key(), permission.range_end());
    }
  }
  return roles;
}

absl::StatusOr<bool> HasAuthEnabled(const ComparedCluster& cluster) {
  kv::client::Auth auth(cluster.client.caller());
  CAIRN_ASSIGN_OR_RETURN(const bool is_cairn, RunsCairn(cluster));
  if (is_cairn) {
    const auto response = auth.Status(cluster.call);
    if (response.ok()) return response->enabled();
    if (!absl::IsUnimplemented(response.status())) return Annotate(response.status(), cluster.name);
  }
  // etcd 3.4 has no AuthStatus, and crashes if a newer member logs one. So see how a login fails.
  const absl::Status login = auth.Authenticate("", "", cluster.call).status();
  if (absl::IsFailedPrecondition(login) || absl::IsUnimplemented(login)) return false;
  if (login.ok() || absl::IsInvalidArgument(login)) return true;
  return Annotate(login, cluster.name);
}

class ClusterComparer {
 public:
  ClusterComparer(const ComparedCluster& source, const ComparedCluster& destination,
                  const kv::Progress& progress, ClusterComparison so_far)
      : source_(source), destination_(destination), progress_(progress), result_(std::move(so_far)) {}

  absl::StatusOr<ClusterComparison> Run(std::int64_t revision) {
    CAIRN_ASSIGN_OR_RETURN(const api::ResponseHeader source, source_.Header());
    CAIRN_ASSIGN_OR_RETURN(const api::ResponseHeader destination, destination_.Header());
    result_.revision = revision > 0 ? revision : source.revision();
    if (source.cluster_id() == destination.cluster_id())
      result_.warnings.emplace_back("source and destination have the same cluster ID");
    if (destination.revision() < result_.revision && result_.revision <= source.revision()) {
      AddDifference(fmt::format("the destination is only at revision {}; --rev compares an earlier state",
                                destination.revision()));
      return result_;
    }
    CAIRN_RETURN_IF_ERROR(CompareKeys());
    CAIRN_RETURN_IF_ERROR(CompareLeases());
    CAIRN_ASSIGN_OR_RETURN(result_.users, CompareGrants("user", "roles", UsersOf));
    CAIRN_ASSIGN_OR_RETURN(result_.roles, CompareGrants("role", "permissions", RolesOf));
    CAIRN_ASSIGN_OR_RETURN(const bool source_auth, HasAuthEnabled(source_));
    CAIRN_ASSIGN_OR_RETURN(const bool destination_auth, HasAuthEnabled(destination_));
    if (source_auth != destination_auth)
      AddDifference(fmt::format("authentication is enabled only in the {}",
                                (source_auth ? source_ : destination_).name));
    for (const ComparedCluster* cluster : {&source_, &destination_}) {
      CAIRN_ASSIGN_OR_RETURN(const api::ResponseHeader now, cluster->Header());
      if (now.revision() == result_.revision) continue;
      result_.warnings.push_back(
          fmt::format("the {} has later changes, up to revision {}", cluster->name, now.revision()));
    }
    return result_;
  }

 private:
  absl::Status CompareKeys() {
    std::int64_t total = 0;
    for (const auto& pair : kv::etcd::compare::JoinByName(KeysOf(source_, result_.revision, total),
                                                          KeysOf(destination_, result_.revision, total),
                                                          std::mem_fn(&mvccpb::KeyValue::key))) {
      CAIRN_RETURN_IF_ERROR(pair.status());
      CAIRN_RETURN_IF_ERROR(progress_("comparing keys", static_cast<std::uint64_t>(result_.keys++),
                                      static_cast<std::uint64_t>(total)));
      const auto [left, right] = *pair;
      if (left != nullptr && right != nullptr) {
        CompareKey(*left, *right);
      } else {
        OnlyIn(left != nullptr ? source_ : destination_, "key", (left != nullptr ? left : right)->key());
      }
    }
    return absl::OkStatus();
  }

  void CompareKey(const mvccpb::KeyValue& left, const mvccpb::KeyValue& right) {
    std::vector<std::string_view> fields;
    if (left.value() != right.value()) fields.emplace_back("value");
    if (left.create_revision() != right.create_revision()) fields.emplace_back("create revision");
    if (left.mod_revision() != right.mod_revision()) fields.emplace_back("mod revision");
    if (left.version() != right.version()) fields.emplace_back("version");
    if (left.lease() != right.lease()) fields.emplace_back("lease");
    if (!fields.empty())
      return AddDifference(fmt::format("key {} differs in {}", Quoted(left.key()), JoinText(fields, ", ")));
    if (left.lease() != 0) leases_.insert(left.lease());
  }

  absl::Status CompareLeases() {
    std::uint64_t done = 0;
    for (const std::int64_t id : leases_) {
      CAIRN_RETURN_IF_ERROR(progress_("comparing leases", done++, leases_.size()));
      CAIRN_ASSIGN_OR_RETURN(const std::optional<std::int64_t> left, GrantedTtl(source_, id));
      CAIRN_ASSIGN_OR_RETURN(const std::optional<std::int64_t> right, GrantedTtl(destination_, id));
      if (!left || !right) continue;
      ++result_.leases;
      if (left != right)
        AddDifference(fmt::format("lease {:016x} has a TTL of {} s in the source and {} s in the destination",
                                  id, *left, *right));
    }
    return absl::OkStatus();
  }

  // Returns 0 for a missing lease, or nullopt if it may have expired after the compared revision.
  absl::StatusOr<std::optional<std::int64_t>> GrantedTtl(const ComparedCluster& cluster,
                                                         std::int64_t id) const {
    CAIRN_ASSIGN_OR_RETURN(const auto lease, cluster.Annotated(cluster.client.lease().TimeToLive(
                                                 id, kv::client::AttachedKeys::kLeaveOut, cluster.call)));
    if (lease.grantedttl() > 0) return std::optional(lease.grantedttl());
    CAIRN_ASSIGN_OR_RETURN(const api::ResponseHeader now, cluster.Header());
    return now.revision() > result_.revision ? std::nullopt : std::optional<std::int64_t>(0);
  }

  template <typename Grants>
  absl::StatusOr<std::int64_t> CompareGrants(std::string_view kind, std::string_view granted,
                                             absl::StatusOr<Grants> (*read)(const ComparedCluster&)) {
    CAIRN_ASSIGN_OR_RETURN(const Grants left, read(source_));
    CAIRN_ASSIGN_OR_RETURN(Grants right, read(destination_));
    for (const auto& [name, grants] : left) {
      const auto other = right.extract(name);
      if (other.empty()) {
        OnlyIn(source_, kind, name);
      } else if (other.mapped() != grants) {
        AddDifference(fmt::format("{} {} differs in {}", kind, Quoted(name), granted));
      }
    }
    for (const auto& [name, grants] : right) OnlyIn(destination_, kind, name);
    return std::ssize(left);
  }

  void OnlyIn(const ComparedCluster& cluster, std::string_view kind, std::string_view name) {
    AddDifference(fmt::format("{} {} is only in the {}", kind, Quoted(name), cluster.name));
  }

  void AddDifference(std::string text) {
    ++result_.differences;
    if (result_.examples.size() < kExamplesMax) result_.examples.push_back(std::move(text));
  }

  const ComparedCluster source_;
  const ComparedCluster destination_;
  const kv::Progress& progress_;
  std::set<std::int64_t> leases_;  // The leases of the matching keys.
  ClusterComparison result_;
};

// Compares an etcd's members; cairn's do that themselves. Returns a client of the one to read, if it matters.
absl::StatusOr<std::shared_ptr<kv::client::Client>> ChooseMember(const ClusterToCompare& side,
                                                                 const kv::Progress& progress,
                                                                 ClusterComparison& result) {
  const ComparedCluster whole{.name = side.name, .client = side.client, .call = side.access.call};
  CAIRN_RETURN_IF_ERROR(whole.Header().status());
  CAIRN_ASSIGN_OR_RETURN(const bool is_cairn, RunsCairn(whole));
  const bool trusts = !side.trusted_member.empty();
  if (is_cairn && !trusts) return nullptr;
  CAIRN_ASSIGN_OR_RETURN(auto cluster,
                         whole.Annotated(kv::etcd::compare::FindMembers(side.access, progress)));
  if (trusts) {
    const kv::etcd::compare::EtcdMemberInfo* const member = cluster.Find(side.trusted_member);
    if (member != nullptr && member->found() && !member->connection.balanced) return member->connection.etcd;
    return absl::FailedPreconditionError(
        fmt::format("--trust-etcd-member {} names no member that responds at a URL of its own",
                    Quoted(side.trusted_member)));
  }
  if (cluster.listed && cluster.members.size() == 1) return nullptr;
  CAIRN_ASSIGN_OR_RETURN(const auto members,
                         whole.Annotated(kv::etcd::compare::CompareMembers(cluster, progress)));
  for (const std::string& cause : kv::etcd::compare::DescribeLeftOut(cluster))
    result.warnings.push_back(fmt::format("in the {}, {}", side.name, cause));
  if (!members.differ()) return nullptr;
  const kv::etcd::compare::Connection& chosen = members.groups.front().front()->connection;
  ++result.differences;
  result.examples.push_back(fmt::format("the {}'s members differ, {}", side.name, members.Describe()));
  result.warnings.push_back(fmt::format(
      "the {} was read at {}; --trust-etcd-member chooses a member of the source", side.name, chosen.url()));
  return chosen.etcd;
}

// Compares all keys at `revision` (0: the source's current one). Their leases, and users and roles, have no
// history and are compared as they are now, as are the members of an etcd with each other. Only reads.
absl::StatusOr<ClusterComparison> CompareClusters(const ClusterToCompare& source,
                                                  const ClusterToCompare& destination, std::int64_t revision,
                                                  const kv::Progress& progress) {
  ClusterComparison result;
  CAIRN_ASSIGN_OR_RETURN(const auto left, ChooseMember(source, progress, result));
  CAIRN_ASSIGN_OR_RETURN(const auto right, ChooseMember(destination, progress, result));
  return ClusterComparer(
             {.name = source.name, .client = left ? *left : source.client, .call = source.access.call},
             {.name = destination.name,
              .client = right ? *right : destination.client,
              .call = destination.access.call},
             progress, std::move(result))
      .Run(revision);
}

constexpr Usage kMigrateVerifyUsage = {
    .path = "migrate verify",
    .arguments = "<destination>",
    .summary = "Compares two running clusters at one revision",
    .details =
        "--endpoints names the source. Each cluster may be etcd or cairn. Compares every key with its "
        "value,\n"
        "revisions, version and lease, then what each user and role may do. Exits with 6 if they differ,\n"
        "or if the members of an etcd differ from each other.",
    .examples = "cairnctl --endpoints etcd1.example:2379 migrate verify n1.example:2379 --rev 6189",
};

struct MigrateVerifyFlags {
  std::string trusted;
  std::int64_t revision = 0;
  Destination destination;

  void AddTo(FlagSet& flags) {
    flags.Add("rev", &revision, "the revision to compare; 0: the source's current one");
    flags.Add("trust-etcd-member", &trusted,
              "if the source's members differ, compare only this one: a name or ID");
    destination.AddFlags(flags);
  }
};

absl::StatusOr<ClusterComparison> CompareWithDestination(CommandContext& context,
                                                         const std::string& addresses,
                                                         const MigrateVerifyFlags& flags) {
  CAIRN_RETURN_IF_ERROR(context.PrepareClient());
  CAIRN_ASSIGN_OR_RETURN(const auto access, flags.destination.Resolve(context, addresses));
  CAIRN_ASSIGN_OR_RETURN(const auto destination, Destination::Connect(access));
  return CompareClusters(
      {.name = "source",
       .client = context.client(),
       .access = AccessOf(context),
       .trusted_member = flags.trusted},
      {.name = "destination", .client = *destination, .access = access, .trusted_member = ""}, flags.revision,
      ProgressLines(context));
}

absl::Status RunMigrateVerify(CommandContext& context, const Arguments& arguments,
                              const MigrateVerifyFlags& flags) {
  if (arguments.size() != 1) return BadArguments("migrate verify takes one destination argument");
  if (flags.revision < 0) return BadArguments("--rev must not be negative");
  CAIRN_ASSIGN_OR_RETURN(const ClusterComparison result,
                         CompareWithDestination(context, arguments[0], flags));
  for (const std::string& warning : result.warnings) context.Err(fmt::format("Warning: {}\n", warning));
  if (result.differences == 0) {
    return context.Write(fmt::format("Equal at revision {} (keys: {}, leases: {}, users: {}, roles: {})\n",
                                     result.revision, result.keys, result.leases, result.users,
                                     result.roles));
  }
  CAIRN_RETURN_IF_ERROR(
      context.Write(fmt::format("{}\nDifferences at revision {}: {}\n", JoinText(result.examples, "\n"),
                                result.revision, result.differences)));
  return ExitWith(kDamaged);
}

}  // namespace

constexpr CliCommand kMigrateVerifyCommand = {kMigrateVerifyUsage,
                                              WithFlags<MigrateVerifyFlags, RunMigrateVerify>};

}  // namespace cairn::ctl

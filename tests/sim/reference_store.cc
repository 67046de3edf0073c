#include "tests/sim/reference_store.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "cairn/command.pb.h"
#include "kv/auth/errors.h"
#include "kv/model/command.h"
#include "kv/model/errors.h"
#include "raft/base/assert.h"

namespace cairn::sim {
namespace {

using etcdserverpb::Compare;
using kv::CommandKind;

template <typename Message>
Message Parsed(std::string_view body) {
  Message message;
  CAIRN_ASSERT(message.ParseFromArray(body.data(), static_cast<int>(body.size())), "of {} bytes",
               body.size());
  return message;
}

bool Contains(std::string_view begin, std::string_view end, std::string_view key) {
  if (end.empty()) return key == begin;
  return key >= begin && (end == std::string_view("\0", 1) || key < end);
}

template <typename T>
bool Satisfies(Compare::CompareResult wanted, const T& found, const T& named) {
  switch (wanted) {
    case Compare::EQUAL:
      return found == named;
    case Compare::NOT_EQUAL:
      return found != named;
    case Compare::GREATER:
      return found > named;
    case Compare::LESS:
      return found < named;
    default:
      break;
  }
  return false;
}

bool NeedsSpace(const kv::Command& command) {
  if (command.kind != CommandKind::kTxn)
    return command.kind == CommandKind::kPut || command.kind == CommandKind::kLeaseGrant;
  const auto txn = Parsed<etcdserverpb::TxnRequest>(command.body);
  const auto puts = [](const etcdserverpb::RequestOp& op) { return op.has_request_put(); };
  return std::ranges::any_of(txn.success(), puts) || std::ranges::any_of(txn.failure(), puts);
}

}  // namespace

absl::Status ReferenceStore::Readable::Check(std::int64_t wanted) const {
  if (wanted > newest) return kv::errors::FutureRevision();
  return wanted != 0 && wanted < oldest ? kv::errors::Compacted() : absl::OkStatus();
}

Outcome ReferenceStore::Apply(const raft::Entry& entry) {
  open_ = false;
  expired_.clear();
  principal_ = {};
  if (entry.kind != raft::EntryKind::kCommand) return Success({});
  const absl::StatusOr<kv::Command> command = kv::DecodeCommand(entry.payload.bytes());
  CAIRN_ASSERT(command.ok(), "index={}", entry.id.index);
  return ApplyCommand(*command, entry.time.value());
}

Outcome ReferenceStore::ApplyCommand(const kv::Command& command, std::uint64_t time) {
  const std::string_view body = command.body;
  if (absl::Status denied = Authorize(command); !denied.ok())
    return {.status = std::move(denied), .revision = revision()};
  if (no_space() && NeedsSpace(command)) return {.status = kv::errors::NoSpace(), .revision = revision()};
  switch (command.kind) {
    case CommandKind::kAsUser: {
      const kv::UserCommand wrapped = kv::DecodeAsUser(body).value();
      principal_ = wrapped.principal;
      return ApplyCommand(wrapped.command, time);
    }
    case CommandKind::kFollowState:
    case CommandKind::kSourceChanges:
    case CommandKind::kSourcePart:
    case CommandKind::kSourceLeases:
    case CommandKind::kSourceAuth:
    case CommandKind::kRaiseClusterVersion:
      auth_.RaiseVersion();
      return Success({});
    case CommandKind::kDeclareSize:
      return DeclareSize(body);
    case CommandKind::kAuthChange:
      return {.status = auth_.Apply(Parsed<kv::v1::AuthChange>(body)), .revision = revision()};
    case CommandKind::kPut: {
      const auto put = Parsed<etcdserverpb::PutRequest>(body);
      if (put.lease() != 0 && !leases_.contains(put.lease())) {
        return {.status = kv::errors::LeaseNotFound(), .revision = revision()};
      }
      etcdserverpb::PutResponse response;
      Put(put, response);
      return Success(response.SerializeAsString());
    }
    case CommandKind::kDeleteRange: {
      const auto request = Parsed<etcdserverpb::DeleteRangeRequest>(body);
      etcdserverpb::DeleteRangeResponse response;
      response.set_deleted(Delete(request.key(), request.range_end()));
      return Success(response.SerializeAsString());
    }
    case CommandKind::kTxn:
      return Txn(Parsed<etcdserverpb::TxnRequest>(body));
    case CommandKind::kCompact:
      return Compact(Parsed<etcdserverpb::CompactionRequest>(body).revision());
    case CommandKind::kAlarm:
      return Alarm(Parsed<etcdserverpb::AlarmRequest>(body));
    case CommandKind::kLeaseGrant:
      return Grant(Parsed<etcdserverpb::LeaseGrantRequest>(body), time);
    case CommandKind::kLeaseRevoke:
      return Revoke(Parsed<etcdserverpb::LeaseRevokeRequest>(body).id());
    case CommandKind::kLeaseRenew:
      return Renew(body, time);
    case CommandKind::kLeaseExpire:
      return Expire(body, time);
    case CommandKind::kInSession:
      return InSession(body, time);
    case CommandKind::kSessionOpen:
      return OpenSession(body, time);
    case CommandKind::kPublishMember:
    case CommandKind::kReportCorruptionState:
      return Success({});  // Of members the simulator knows by itself.
    default:
      break;
  }
  CAIRN_ASSERT(false, "nobody proposes a command of kind {}", static_cast<int>(command.kind));
  return {};
}

absl::Status ReferenceStore::Authorize(const kv::Command& command) const {
  const CommandKind kind = command.kind;
  if (!auth_.enabled() || kind == CommandKind::kAsUser || kind == CommandKind::kLeaseRenew ||
      kind == CommandKind::kLeaseExpire || kind == CommandKind::kPublishMember ||
      kind == CommandKind::kReportCorruptionState)
    return absl::OkStatus();
  if (absl::Status known = auth_.Identify(principal_); !known.ok()) return known;
  return principal_.user == "root" || Permits(command) ? absl::OkStatus() : kv::auth::PermissionDenied();
}

bool ReferenceStore::Permits(const kv::Command& command) const {
  using authpb::Permission;
  const std::string& user = principal_.user;
  const auto reads = [&](const auto& part) {
    return auth_.IsPermitted(user, Permission::READ, part.key(), part.range_end());
  };
  const auto deletes = [&](const auto& part) {
    return auth_.IsPermitted(user, Permission::WRITE, part.key(), part.range_end());
  };
  const auto uses_lease = [&](std::int64_t lease) {
    return lease == 0 || std::ranges::all_of(keys_, [&](const auto& key) {
             return key.second.back().lease != lease || auth_.IsPermitted(user, Permission::WRITE, key.first);
           });
  };
  const auto puts = [&](const etcdserverpb::PutRequest& put) {
    return auth_.IsPermitted(user, Permission::WRITE, put.key()) && uses_lease(put.lease()) &&
           (!put.prev_kv() || auth_.IsPermitted(user, Permission::READ, put.key()));
  };
  const auto executes = [&](const etcdserverpb::RequestOp& op) {
    if (op.has_request_put()) return puts(op.request_put());
    return op.has_request_range() ? reads(op.request_range()) : deletes(op.request_delete_range());
  };
  switch (command.kind) {
    case CommandKind::kPut:
      return puts(Parsed<etcdserverpb::PutRequest>(command.body));
    case CommandKind::kDeleteRange:
      return deletes(Parsed<etcdserverpb::DeleteRangeRequest>(command.body));
    case CommandKind::kLeaseRevoke:
      return uses_lease(Parsed<etcdserverpb::LeaseRevokeRequest>(command.body).id());
    case CommandKind::kTxn: {
      const auto txn = Parsed<etcdserverpb::TxnRequest>(command.body);
      return std::ranges::all_of(txn.compare(), reads) && std::ranges::all_of(txn.success(), executes) &&
             std::ranges::all_of(txn.failure(), executes);
    }
    default:
      return command.kind != CommandKind::kCompact;
  }
}

const ReferenceStore::Version* ReferenceStore::Live(const std::string& key) const {
  const auto found = keys_.find(key);
  if (found == keys_.end() || found->second.back().version == 0) return nullptr;
  return &found->second.back();
}

void ReferenceStore::Add(const std::string& key, Version version) {
  if (!std::exchange(open_, true)) changes_.emplace_back();
  version.mod = revision();
  if (version.version == 1) version.create = version.mod;
  const auto at = keys_.try_emplace(key).first;
  at->second.push_back(std::move(version));
  changes_.back().push_back({.key = &at->first, .version = at->second.size() - 1});
}

void ReferenceStore::Put(const etcdserverpb::PutRequest& put, etcdserverpb::PutResponse& response) {
  CAIRN_ASSERT(!put.ignore_value() && !put.ignore_lease(), "clients do not ask for it");
  Version next{.version = 1, .lease = put.lease(), .value = put.value()};
  if (const Version* live = Live(put.key())) {
    next.version = live->version + 1;
    next.create = live->create;
    if (put.prev_kv()) {
      mvccpb::KeyValue& previous = *response.mutable_prev_kv();
      previous.set_key(put.key());
      previous.set_value(live->value);
      previous.set_create_revision(live->create);
      previous.set_mod_revision(live->mod);
      previous.set_version(live->version);
      previous.set_lease(live->lease);
    }
  }
  Add(put.key(), std::move(next));
}

std::int64_t ReferenceStore::Delete(std::string_view key, std::string_view range_end) {
  std::int64_t deleted = 0;
  for (auto it = keys_.lower_bound(key); it != keys_.end() && Contains(key, range_end, it->first); ++it) {
    if (it->second.back().version == 0) continue;
    Add(it->first, {});
    ++deleted;
  }
  return deleted;
}

void ReferenceStore::DeleteAttached(std::int64_t lease) {
  for (auto& [key, versions] : keys_) {
    if (versions.back().version != 0 && versions.back().lease == lease) Add(key, {});
  }
}

bool ReferenceStore::Holds(const Compare& compare) const {
  static const Version kNothing;
  const Version* live = Live(compare.key());
  const Version& found = live == nullptr ? kNothing : *live;
  switch (compare.target()) {
    case Compare::VERSION:
      return Satisfies(compare.result(), found.version, compare.version());
    case Compare::CREATE:
      return Satisfies(compare.result(), found.create, compare.create_revision());
    case Compare::MOD:
      return Satisfies(compare.result(), found.mod, compare.mod_revision());
    case Compare::VALUE:  // A key that is not there has no value that could compare.
      return live != nullptr && Satisfies(compare.result(), found.value, compare.value());
    default:
      break;
  }
  CAIRN_ASSERT(false, "clients do not compare target {}", static_cast<int>(compare.target()));
  return false;
}

Outcome ReferenceStore::Txn(const etcdserverpb::TxnRequest& txn) {
  const bool succeeded =
      std::all_of(txn.compare().begin(), txn.compare().end(), [this](const Compare& c) { return Holds(c); });
  const auto& ops = succeeded ? txn.success() : txn.failure();
  for (const etcdserverpb::RequestOp& op : ops) {
    if (absl::Status status = readable().Check(op.request_range().revision()); !status.ok()) {
      return {.status = std::move(status), .revision = revision()};
    }
    if (op.has_request_put() && op.request_put().lease() != 0 &&
        !leases_.contains(op.request_put().lease())) {
      return {.status = kv::errors::LeaseNotFound(), .revision = revision()};
    }
  }
  etcdserverpb::TxnResponse response;
  response.set_succeeded(succeeded);
  for (const etcdserverpb::RequestOp& op : ops) {
    etcdserverpb::ResponseOp& result = *response.add_responses();
    if (op.has_request_put()) {
      Put(op.request_put(), *result.mutable_response_put());
      result.mutable_response_put()->mutable_header()->set_revision(revision());
    } else if (op.has_request_delete_range()) {
      result.mutable_response_delete_range()->set_deleted(
          Delete(op.request_delete_range().key(), op.request_delete_range().range_end()));
      result.mutable_response_delete_range()->mutable_header()->set_revision(revision());
    } else {
      CAIRN_ASSERT(op.has_request_range(), "clients do not nest transactions");
      *result.mutable_response_range() = Range(op.request_range(), revision());
      result.mutable_response_range()->mutable_header()->set_revision(revision());
    }
  }
  return Success(response.SerializeAsString());
}

Outcome ReferenceStore::Grant(const etcdserverpb::LeaseGrantRequest& request, std::uint64_t time) {
  const Lease lease{.ttl = request.ttl(),
                    .deadline = time + static_cast<std::uint64_t>(request.ttl()) * 1000};
  if (!leases_.emplace(request.id(), lease).second) {
    return {.status = kv::errors::LeaseExists(), .revision = revision()};
  }
  first_deadlines_.emplace(request.id(), lease.deadline);
  etcdserverpb::LeaseGrantResponse response;
  response.set_id(request.id());
  response.set_ttl(request.ttl());
  return Success(response.SerializeAsString());
}

Outcome ReferenceStore::Revoke(std::int64_t id) {
  if (leases_.erase(id) == 0) return {.status = kv::errors::LeaseNotFound(), .revision = revision()};
  DeleteAttached(id);
  return Success({});
}

Outcome ReferenceStore::Renew(std::string_view body, std::uint64_t time) {
  kv::v1::LeasesRenewed response;
  const auto request = Parsed<kv::v1::RenewLeases>(body);
  for (const std::int64_t id : request.ids()) {
    const auto lease = leases_.find(id);
    response.add_ttls(lease == leases_.end() ? 0 : lease->second.ttl);
    if (lease == leases_.end()) continue;
    lease->second.deadline =
        std::max(lease->second.deadline, time + static_cast<std::uint64_t>(lease->second.ttl) * 1000);
  }
  return Success(response.SerializeAsString());
}

// Each in a revision of its own. With the few keys of the simulation there is never too much for one entry.
Outcome ReferenceStore::Expire(std::string_view body, std::uint64_t time) {
  const auto request = Parsed<kv::v1::ExpireLeases>(body);
  for (const std::int64_t id : request.ids()) {
    const auto lease = leases_.find(id);
    if (lease == leases_.end() || lease->second.deadline > time) continue;
    leases_.erase(lease);
    expired_.push_back(id);
    DeleteAttached(id);
    open_ = false;
  }
  for (const std::int64_t id : request.sessions()) {
    const auto session = sessions_.find(id);
    if (session != sessions_.end() && session->second.deadline <= time) sessions_.erase(session);
  }
  return Success({});
}

// With the few small responses of the simulation no session is ever full.
Outcome ReferenceStore::InSession(std::string_view body, std::uint64_t time) {
  const std::optional<kv::SessionCommand> in = kv::DecodeInSession(body);
  CAIRN_ASSERT(in.has_value(), "of {} bytes", body.size());
  const auto found = sessions_.find(in->position.session.value());
  if (found == sessions_.end() || (auth_.enabled() && found->second.owner != principal_.user))
    return {.status = kv::errors::SessionNotFound(), .revision = revision()};
  Session& session = found->second;
  const std::uint64_t responded = std::max(session.responded, in->position.acknowledged);
  if (in->position.sequence <= responded) {
    return {.status = kv::errors::SequenceAcknowledged(), .revision = revision()};
  }
  if (!session.responses.contains(in->position.sequence)) {
    const std::uint64_t previous = in->position.sequence - 1;
    if (in->position.in_order && previous != responded && !session.responses.contains(previous)) {
      return {.status = kv::errors::SequenceOutOfOrder(), .revision = revision()};
    }
    session.responses.emplace(in->position.sequence, ApplyCommand(in->command, time));
    session.responded = responded;
    session.responses.erase(session.responses.begin(), session.responses.upper_bound(responded));
  }
  const std::uint64_t life = static_cast<std::uint64_t>(session.ttl) * 1000;
  if (time + life >= session.deadline + life / 4) session.deadline = time + life;
  return session.responses.at(in->position.sequence);
}

Outcome ReferenceStore::OpenSession(std::string_view body, std::uint64_t time) {
  const auto request = Parsed<kv::v1::OpenSession>(body);
  const Session session{.ttl = request.ttl(),
                        .deadline = time + static_cast<std::uint64_t>(request.ttl()) * 1000,
                        .owner = auth_.Has(principal_.user) ? principal_.user : ""};
  if (!sessions_.emplace(request.id(), session).second) {
    return {.status = kv::errors::SessionExists(), .revision = revision()};
  }
  kv::v1::SessionOpened response;
  response.set_id(request.id());
  response.set_ttl(request.ttl());
  return Success(response.SerializeAsString());
}

// The simulation's initial size is never below the number of voters.
Outcome ReferenceStore::DeclareSize(std::string_view body) {
  const auto request = Parsed<kv::v1::DeclareSize>(body);
  if (!request.initial() || declared_sizes_.empty()) declared_sizes_.push_back(request.size());
  auth_.RaiseVersion();
  return Success({});
}

Outcome ReferenceStore::Compact(std::int64_t revision) {
  if (revision <= compacted_) return {.status = kv::errors::Compacted(), .revision = this->revision()};
  if (revision > this->revision()) {
    return {.status = kv::errors::FutureRevision(), .revision = this->revision()};
  }
  compacted_ = revision;
  return Success({});
}

Outcome ReferenceStore::Alarm(const etcdserverpb::AlarmRequest& request) {
  CAIRN_ASSERT(request.memberid() == 0 && request.alarm() != etcdserverpb::CORRUPT,
               "clients do not ask for it");
  if (request.action() == etcdserverpb::AlarmRequest::ACTIVATE) {
    alarms_.insert(request.alarm());
  } else if (alarms_.erase(request.alarm()) == 0) {
    return Success({});
  }
  etcdserverpb::AlarmResponse response;
  response.add_alarms()->set_alarm(request.alarm());
  return Success(response.SerializeAsString());
}

etcdserverpb::RangeResponse ReferenceStore::Range(const etcdserverpb::RangeRequest& request,
                                                  std::int64_t revision) const {
  if (request.revision() > 0) revision = request.revision();
  etcdserverpb::RangeResponse response;
  const std::string& begin = request.key();
  for (auto it = keys_.lower_bound(begin);
       it != keys_.end() && Contains(begin, request.range_end(), it->first); ++it) {
    const Versions& versions = it->second;
    // From behind: hardly anybody reads what is old.
    const auto found = std::find_if(versions.rbegin(), versions.rend(),
                                    [revision](const Version& version) { return version.mod <= revision; });
    if (found == versions.rend() || found->version == 0) continue;
    response.set_count(response.count() + 1);
    if (request.count_only()) continue;
    mvccpb::KeyValue& kv = *response.add_kvs();
    kv.set_key(it->first);
    kv.set_value(found->value);
    kv.set_create_revision(found->create);
    kv.set_mod_revision(found->mod);
    kv.set_version(found->version);
    kv.set_lease(found->lease);
  }
  return response;
}

}  // namespace cairn::sim

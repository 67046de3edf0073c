#include "jepsen/checker/records.h"

#include <absl/container/flat_hash_map.h>

#include <map>
#include <string>
#include <tuple>
#include <utility>

#include "jepsen/checker/analysis.h"

namespace cairn::jepsen {
namespace {

using Json = nlohmann::json;

Call CallOf(const History& history, std::size_t position) {
  const Operation& operation = history.operations[position];
  return {.process = operation.process,
          .start = operation.start,
          .end = operation.end.value_or(kNever),
          .outcome = operation.outcome,
          .revision = operation.revision.value_or(0),
          .operation = position};
}

std::int64_t Integer(const Json& fields, const char* name) { return fields.at(name).get<std::int64_t>(); }
std::string Text(const Json& fields, const char* name) { return fields.at(name).get<std::string>(); }

ListOp ListOpOf(const Json& op) {
  const bool is_append = op.at(0).get<std::string>() == "append";
  ListOp list_op{.kind = is_append ? ListOp::Kind::kAppend : ListOp::Kind::kRead,
                 .key = op.at(1).get<std::string>()};
  if (is_append) {
    list_op.element = op.at(2).get<std::int64_t>();
  } else if (!op.at(2).is_null()) {
    list_op.list = op.at(2).get<std::vector<std::int64_t>>();
  }
  return list_op;
}

Balance BalanceOf(const Json& seen) {
  return {.account = seen.at(0).get<std::int64_t>(),
          .amount = seen.at(1).get<std::int64_t>(),
          .transfer = seen.at(2).get<std::int64_t>(),
          .revision = seen.at(3).get<std::int64_t>()};
}

KeyState StateOf(const Json& state) {
  return {.value = state.at(0).get<std::string>(),
          .mod_revision = state.at(1).get<std::int64_t>(),
          .create_revision = state.at(2).get<std::int64_t>(),
          .version = state.at(3).get<std::int64_t>()};
}

WatchEvent EventOf(const Json& event) {
  WatchEvent result{.key = event.at(0).get<std::string>(), .deleted = event.at(1).is_null()};
  if (result.deleted) {
    result.state.mod_revision = event.at(2).get<std::int64_t>();
  } else {
    result.state = {.value = event.at(1).get<std::string>(),
                    .mod_revision = event.at(2).get<std::int64_t>(),
                    .create_revision = event.at(3).get<std::int64_t>(),
                    .version = event.at(4).get<std::int64_t>()};
  }
  if (const Json& previous = event.at(5); !previous.is_null()) result.previous = StateOf(previous);
  return result;
}

WatchedWrite WriteOf(const Call& call, const Json& fields) {
  WatchedWrite write{.call = call, .changes = {}};
  for (const Json& change : fields.at("changes")) {
    WatchedWrite::Change& made = write.changes.emplace_back();
    made.key = change.at(0).get<std::string>();
    if (!change.at(1).is_null()) made.value = change.at(1).get<std::string>();
    // A delete returns the number of keys deleted.
    if (call.ok() && !made.value) made.had_effect = change.at(2).get<std::int64_t>() > 0;
  }
  return write;
}

Watch WatchOf(const Call& call, const Json& fields) {
  return {.call = call,
          .number = Integer(fields, "watch"),
          .key = Text(fields, "key"),
          .range_end = Text(fields, "range_end"),
          .from = Integer(fields, "from"),
          .puts = fields.at("puts").get<bool>(),
          .deletes = fields.at("deletes").get<bool>(),
          .previous = fields.at("prev_kv").get<bool>(),
          .responses = {}};
}

WatchResponse ResponseOf(const Call& call, const Json& fields) {
  WatchResponse response{.call = call,
                         .events = {},
                         .canceled = fields.value("canceled", false),
                         .compact_revision = fields.value("compact_revision", std::int64_t{0})};
  for (const Json& event : fields.at("events")) response.events.push_back(EventOf(event));
  return response;
}

}  // namespace

std::vector<ListTransaction> ListTransactionsOf(const History& history) {
  std::vector<ListTransaction> transactions;
  for (std::size_t i = 0; i < history.operations.size(); ++i) {
    ListTransaction& transaction =
        transactions.emplace_back(ListTransaction{.call = CallOf(history, i), .ops = {}});
    for (const Json& op : history.operations[i].fields.at("ops")) transaction.ops.push_back(ListOpOf(op));
  }
  return transactions;
}

std::vector<AuthOperation> AuthOperationsOf(const History& history) {
  using Kind = AuthOperation::Kind;
  const Json kinds = {
      {"auth-grant", Kind::kGrant},     {"auth-revoke", Kind::kRevoke}, {"auth-password", Kind::kPassword},
      {"auth-delete", Kind::kPassword},  // To a generation that no client has.
      {"auth-login", Kind::kLogin},     {"auth-get", Kind::kGet},       {"auth-put", Kind::kPut},
      {"auth-event", Kind::kEvent}};
  std::vector<AuthOperation> operations;
  for (std::size_t i = 0; i < history.operations.size(); ++i) {
    const Json& fields = history.operations[i].fields;
    const auto kind = kinds.at(history.operations[i].f).get<Kind>();
    operations.push_back({.call = CallOf(history, i),
                          .kind = kind,
                          .user = Text(fields, "user"),
                          .as_root = fields.value("root", false),
                          .denied = fields.value("denied", false),
                          .generation = Integer(fields, "generation"),
                          .value = kind == Kind::kPut ? Text(fields, "value") : "",
                          .saw = fields.value("saw", "")});
  }
  return operations;
}

std::vector<BankOperation> BankOperationsOf(const History& history) {
  using Kind = BankOperation::Kind;
  std::vector<BankOperation> operations;
  for (std::size_t i = 0; i < history.operations.size(); ++i) {
    const auto& [f, fields] = std::tie(history.operations[i].f, history.operations[i].fields);
    const Call call = CallOf(history, i);
    if (f == "read" && !call.ok()) continue;
    BankOperation operation{.call = call,
                            .kind = f == "open"   ? Kind::kOpen
                                    : f == "read" ? Kind::kRead
                                                  : Kind::kTransfer};
    if (operation.kind == Kind::kTransfer) {
      operation.transfer = Integer(fields, "transfer");
      operation.from = Integer(fields, "from");
      operation.to = Integer(fields, "to");
      operation.amount = Integer(fields, "amount");
    }
    // A transfer may fail before its read.
    if (fields.contains("accounts")) {
      for (const Json& seen : fields["accounts"]) operation.seen.push_back(BalanceOf(seen));
    }
    operations.push_back(std::move(operation));
  }
  return operations;
}

std::vector<SetOperation> SetOperationsOf(const History& history) {
  std::vector<SetOperation> operations;
  for (std::size_t i = 0; i < history.operations.size(); ++i) {
    const auto& [f, fields] = std::tie(history.operations[i].f, history.operations[i].fields);
    SetOperation operation{.call = CallOf(history, i), .set = Text(fields, "set"), .is_read = f == "read"};
    if (!operation.is_read) {
      operation.element = Integer(fields, "element");
    } else if (operation.call.ok()) {
      operation.elements = fields.at("elements").get<std::vector<std::int64_t>>();
    } else {
      continue;
    }
    operations.push_back(std::move(operation));
  }
  return operations;
}

std::vector<CounterOperation> CounterOperationsOf(const History& history) {
  std::vector<CounterOperation> operations;
  for (std::size_t i = 0; i < history.operations.size(); ++i) {
    const auto& [f, fields] = std::tie(history.operations[i].f, history.operations[i].fields);
    const Call call = CallOf(history, i);
    operations.push_back({.call = call,
                          .counter = Text(fields, "counter"),
                          .is_read = f == "read",
                          .value = call.ok() ? Integer(fields, "value") : 0});
  }
  return operations;
}

std::vector<LeaseOperation> LeaseOperationsOf(const History& history) {
  using Kind = LeaseOperation::Kind;
  static const auto& kinds = *new absl::flat_hash_map<std::string, Kind>{{"grant", Kind::kGrant},
                                                                         {"renew", Kind::kRenew},
                                                                         {"revoke", Kind::kRevoke},
                                                                         {"attach", Kind::kAttach},
                                                                         {"look", Kind::kRead}};
  std::vector<LeaseOperation> operations;
  for (std::size_t i = 0; i < history.operations.size(); ++i) {
    const auto& [f, fields] = std::tie(history.operations[i].f, history.operations[i].fields);
    LeaseOperation operation{.call = CallOf(history, i), .kind = kinds.at(f)};
    // An incomplete grant has no lease ID.
    if (operation.kind == Kind::kGrant && !operation.call.ok()) continue;
    operation.lease = Integer(fields, "lease");
    operation.key = fields.value("key", "");
    if (operation.call.ok()) {
      operation.alive = operation.kind == Kind::kGrant || fields.at("alive").get<bool>();
      operation.ttl = fields.value("ttl", std::int64_t{0}) * 1'000'000'000;
      operation.asked_ttl = fields.value("asked", std::int64_t{0}) * 1'000'000'000;
      operation.prompt = fields.value("prompt", false);
    }
    if (fields.contains("clocks")) {
      operation.clock_gain_at_start = fields["clocks"].at(0).get<std::int64_t>();
      operation.clock_gain_at_end = fields["clocks"].at(1).get<std::int64_t>();
    }
    if (fields.contains("healthy_since")) operation.healthy_since = Integer(fields, "healthy_since");
    operations.push_back(std::move(operation));
  }
  return operations;
}

std::vector<LockOperation> LockOperationsOf(const History& history) {
  using Kind = LockOperation::Kind;
  std::vector<LockOperation> operations;
  for (std::size_t i = 0; i < history.operations.size(); ++i) {
    const auto& [f, fields] = std::tie(history.operations[i].f, history.operations[i].fields);
    const Call call = CallOf(history, i);
    if (!call.ok()) continue;
    operations.push_back({.call = call,
                          .kind = f == "acquire"   ? Kind::kAcquire
                                  : f == "release" ? Kind::kRelease
                                                   : Kind::kWrite,
                          .lock = Text(fields, "lock"),
                          .token = Integer(fields, "token"),
                          .saw = f == "write" ? Integer(fields, "saw") : 0,
                          .held_until = f == "release" ? Integer(fields, "held_until") : 0});
  }
  return operations;
}

std::vector<MemberOperation> MemberOperationsOf(const History& history) {
  using Kind = MemberOperation::Kind;
  std::vector<MemberOperation> operations;
  std::map<std::int64_t, Call> new_clusters;  // By end.
  for (std::size_t i = 0; i < history.operations.size(); ++i) {
    const auto& [f, fields] = std::tie(history.operations[i].f, history.operations[i].fields);
    if (f == "new-cluster") {
      const Call call = CallOf(history, i);
      new_clusters[call.end] = call;
      continue;
    }
    MemberOperation operation{.call = CallOf(history, i),
                              .kind = f == "add"       ? Kind::kAdd
                                      : f == "remove"  ? Kind::kRemove
                                      : f == "promote" ? Kind::kPromote
                                                       : Kind::kList};
    const bool ok = operation.call.ok();
    if (operation.kind == Kind::kList) {
      if (!ok) continue;
      for (const Json& listed : fields.at("members")) {
        operation.listed.push_back({.number = listed.at(0).get<std::int64_t>(),
                                    .id = listed.at(1).get<std::uint64_t>(),
                                    .is_voter = listed.at(2).get<bool>()});
      }
    } else {
      operation.member = Integer(fields, "member");
      if (ok && operation.kind == Kind::kAdd) operation.id = fields.at("id").get<std::uint64_t>();
      if (ok && operation.kind == Kind::kRemove) operation.removed = fields.at("removed").get<bool>();
    }
    operations.push_back(std::move(operation));
  }
  // A new cluster drops the learners, so it counts as a possible removal of each.
  for (std::size_t i = 0, count = operations.size(); i < count; ++i) {
    if (operations[i].kind != Kind::kAdd) continue;
    const auto next = new_clusters.lower_bound(operations[i].call.start);
    if (next == new_clusters.end()) continue;
    operations.push_back({.call = next->second, .kind = Kind::kRemove, .member = operations[i].member});
    operations.back().call.outcome = CallOutcome::kUnknown;
  }
  return operations;
}

SerializableHistory SerializableHistoryOf(const History& history) {
  SerializableHistory result;
  for (std::size_t i = 0; i < history.operations.size(); ++i) {
    const auto& [f, fields] = std::tie(history.operations[i].f, history.operations[i].fields);
    const Call call = CallOf(history, i);
    if (f == "put") result.puts.push_back({call, Text(fields, "key"), Text(fields, "value")});
    if (!call.ok() || (f != "read" && f != "cached" && f != "snapshot")) continue;
    result.reads.push_back({.call = call, .kvs = {}, .may_lack = fields.value("may_lack", true)});
    for (const Json& kv : fields.at("kvs")) {
      result.reads.back().kvs.push_back(
          {kv.at(0).get<std::string>(), kv.at(1).get<std::string>(), kv.at(2).get<std::int64_t>()});
    }
  }
  return result;
}

WatchHistory WatchHistoryOf(const History& history) {
  WatchHistory result;
  std::int64_t swapped = kNever;
  absl::flat_hash_map<std::int64_t, std::size_t> watches;  // Watch number to index.
  std::vector<std::pair<std::int64_t, WatchResponse>> responses;
  std::vector<std::pair<std::int64_t, std::int64_t>> waited;
  for (std::size_t i = 0; i < history.operations.size(); ++i) {
    const auto& [f, fields] = std::tie(history.operations[i].f, history.operations[i].fields);
    const Call call = CallOf(history, i);
    if (f == "write") {
      result.writes.push_back(WriteOf(call, fields));
    } else if (f == "compact") {
      result.compactions.push_back({call, Integer(fields, "at")});
    } else if (f == "swap") {
      swapped = std::min(swapped, call.start);
    } else if (f == "watch" && call.ok()) {
      watches.emplace(Integer(fields, "watch"), result.watches.size());
      result.watches.push_back(WatchOf(call, fields));
    } else if (f == "watched") {
      responses.emplace_back(Integer(fields, "watch"), ResponseOf(call, fields));
    } else if (f == "waited") {
      waited.emplace_back(Integer(fields, "watch"), Integer(fields, "for"));
    }
  }
  // Lines of different threads may be reordered in the file; those of one thread are not.
  for (auto& [watch, response] : responses)
    result.watches.at(watches.at(watch)).responses.push_back(std::move(response));
  for (const auto& [watch, revision] : waited)
    result.watches.at(watches.at(watch)).required_revision = revision;
  // A stream ends with its server, so only a watch that began before the swap was served by etcd.
  const WatchBugs known{.progress_ahead_of_events = IsKnown(kProgressAheadOfEvents, history.header),
                        .progress_behind_events = IsKnown(kProgressBehindEvents, history.header)};
  for (Watch& watch : result.watches) {
    if (watch.call.start < swapped) watch.tolerated = known;
  }
  for (CompactionCall& compaction : result.compactions)
    compaction.hides_deletions =
        compaction.call.start < swapped && IsKnown(kCompactionHidesDeletions, history.header);
  return result;
}

}  // namespace cairn::jepsen

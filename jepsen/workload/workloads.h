#pragma once

#include <memory>

#include "jepsen/workload/workload.h"
#include "kv/client/proto.h"

namespace cairn::jepsen {

// The auth workload: an administrator changes a user's permission and password, while clients at every member
// act as that user. REQUIRES: auth is enabled, and the context's login has the root role.
std::unique_ptr<Workload> StartAuth(const WorkloadContext& context);

// The bank workload: transfers between two accounts, and reads of all accounts. Each account records the
// transfer that changed it last.
std::unique_ptr<Workload> StartBank(const WorkloadContext& context);

// The contracts workload: short request sequences on private keys, each testing one rule of the API. The
// results are reread repeatedly, across restarts and snapshots.
std::unique_ptr<Workload> StartContracts(const WorkloadContext& context);

// The counter workload: each put takes the key's next version as a unique number; reads return the last one.
// One counter is read, incremented and written by the client's Transact() instead.
std::unique_ptr<Workload> StartCounter(const WorkloadContext& context);

// The lease workload: leases with one key each are renewed for a while and then left to expire, while clients
// poll their existence. One more client per member waits for late responses as a stock client does, and polls
// its key at the next member.
std::unique_ptr<Workload> StartLease(const WorkloadContext& context);

// The list-append workload: multi-key transactions that append to lists and read them. A list is one key's
// value. An append is an optimistic read-modify-write, so a conflicting transaction fails.
std::unique_ptr<Workload> StartListAppend(const WorkloadContext& context);

// The lock workload: each lock protects a value that only its holder writes. Occasionally a holder pauses
// beyond its lease's TTL and then writes anyway, like a process stopped just after checking its lease.
//
// Writes are fenced: each is conditional on still holding the lock (docs/applications/locks.md).
std::unique_ptr<Workload> StartLock(const WorkloadContext& context);
// The same without fencing. It is expected to fail, which shows that the checker finds the anomalies.
std::unique_ptr<Workload> StartLockUnfenced(const WorkloadContext& context);

// The members workload: adds, lists, tries to promote and removes learners that are never started. Their peer
// URLs are unused loopback addresses.
std::unique_ptr<Workload> StartMembers(const WorkloadContext& context);

// The register workload: get, put, compare-and-swap and delete on single keys, with unique values. All
// clients share a few keys, which rotate after a few hundred operations to keep each key's search short.
std::unique_ptr<Workload> StartRegister(const WorkloadContext& context);

// The serializable workload: puts of a few keys, and requests that a member serves from its local state.
// Some reads come from the client's Cache, which must show past states too.
std::unique_ptr<Workload> StartSerializable(const WorkloadContext& context);

// The workload's keys in `state`, as the field `kvs` of a record. `prefix` is that of the run.
nlohmann::json SerializableKeysIn(const kv::client::pb::RangeResponse& state, const std::string& prefix);

// The sets workload: grow-only sets with one key per element, read as a range. A new set starts every few
// hundred elements.
std::unique_ptr<Workload> StartSets(const WorkloadContext& context);

// The space workload: fills the members' volumes until puts are rejected, deletes and takes backups at that
// limit, and then follows the runbook until puts succeed. Its turns fill with small keys, large values and
// leased keys. REQUIRES: the volumes are small.
std::unique_ptr<Workload> StartSpace(const WorkloadContext& context);

// The watch workload: continuous puts, deletes and compactions, with two watchers per member. One watches all
// keys and resumes across streams and members. The other runs short watches with random ranges and filters,
// from past, current, future and compact revisions.
std::unique_ptr<Workload> StartWatch(const WorkloadContext& context);

}  // namespace cairn::jepsen

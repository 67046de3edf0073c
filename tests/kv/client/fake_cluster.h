#pragma once

#include <absl/synchronization/mutex.h>
#include <grpcpp/server.h>

#include <chrono>
#include <memory>
#include <string>
#include <vector>

#include "kv/client/endpoints.h"
#include "kv/client/proto.h"

namespace cairn::kv::client::testing {

// A keepalive request that was served.
struct Renewal {
  std::size_t node = 0;
  std::int64_t lease = 0;
  bool wanted_leader = false;  // It had the require-leader metadata.
};

// A cluster in this process: servers on loopback that share one history of keys and a set of leases, each
// with switches for what goes wrong. Just enough of the API for the client's tests: no lease expires.
// Thread-safe.
class FakeCluster {
 public:
  explicit FakeCluster(std::size_t nodes);
  ~FakeCluster();

  FakeCluster(const FakeCluster&) = delete;
  FakeCluster& operator=(const FakeCluster&) = delete;

  std::vector<Endpoint> endpoints() const;

  // Ends all its streams and refuses connections; as if the process had died. No-op if it is dead.
  void Kill(std::size_t node);
  // At the same port.
  void Restart(std::size_t node);

  // Requests to `node` hang until Thaw(); the connection stays open.
  void Freeze(std::size_t node);
  // The same, but the member responds to probes, as with a slow disk.
  void DelayCalls(std::size_t node);
  void Thaw(std::size_t node);
  // Calls of `node` fail with this; an OK status ends that.
  void FailWith(std::size_t node, grpc::Status status);

  // Calls of `node` that require a leader fail.
  void LoseLeader(std::size_t node);

  // Writes a new revision, visible on all members.
  std::int64_t Put(const std::string& key, const std::string& value);
  // One revision with several keys.
  std::int64_t PutMany(const std::vector<std::string>& keys, const std::string& value);
  // One more revision if the key was there.
  std::int64_t Delete(const std::string& key);
  // Runs a transaction directly. The response has no header.
  pb::TxnResponse Txn(const pb::TxnRequest& request);
  // The next `count` transactions are applied, but return a connection error.
  void LoseTransactionResponses(int count);
  // Streamed ranges break after so many pieces, of one key each; 0: they do not.
  void BreakRangesAfter(int pieces);
  // Rejects watches that start below `revision`.
  void Compact(std::int64_t revision);
  // Empties the store, and gives the cluster this ID. The first is 1.
  void StartAnew(std::uint64_t cluster_id);
  // The next confirmation of a watch has this revision, as from a member that lags.
  void ConfirmNextWatchAt(std::int64_t revision);
  // Sends progress at the present revision to all watches.
  void SendProgress();
  // The next streams send at most one event per response, as pieces of a fragmented one; the stream breaks
  // after `pieces` of them if that is not 0.
  void FragmentNext(int pieces_until_break);
  // These grant and revoke a lease directly. Revoking deletes its keys.
  void AddLease(std::int64_t lease, std::int64_t ttl);
  void RemoveLease(std::int64_t lease);

  // From now on calls need a token, which any user gets with this password. Earlier tokens become invalid.
  void RequirePassword(const std::string& password);
  // Authenticate calls that were served, failed ones too.
  int logins() const;

  std::int64_t revision() const;
  // Calls that reached `node`.
  int calls(std::size_t node) const;
  // Waits until so many watches were created altogether; false if they were not in time.
  bool WaitForWatches(std::size_t count) const;
  // Names with that prefix, in order.
  std::vector<std::string> KeysFrom(const std::string& prefix) const;
  // Start revisions of the watches that were created, in order.
  std::vector<std::int64_t> watch_starts() const;
  // In order.
  std::vector<Renewal> renewals() const;

 private:
  struct State;
  class Node;
  std::unique_ptr<State> state_;
};

// For tests that count on the order of endpoints: one that is slow to connect would be passed over.
inline void ConnectAll(const Endpoints& endpoints) {
  for (std::size_t i = 0; i < endpoints.size(); ++i) {
    endpoints.Connect(i, std::chrono::system_clock::now() + std::chrono::minutes(1));
  }
}

}  // namespace cairn::kv::client::testing

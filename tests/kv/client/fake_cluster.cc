#include "tests/kv/client/fake_cluster.h"

#include <arpa/inet.h>
#include <fmt/format.h>
#include <grpcpp/security/server_credentials.h>
#include <grpcpp/server_builder.h>
#include <sys/socket.h>

#include <cerrno>
#include <map>

#include "kv/client/kv.h"
#include "raft/base/assert.h"
#include "raft/base/unique_fd.h"
#include "tests/kv/client/fake_store.h"

namespace cairn::kv::client::testing {

// Everything is under one lock: simple, and fast enough for tests.
struct FakeCluster::State {
  absl::Mutex mu;
  FakeStore store;
  std::uint64_t cluster_id = 1;
  std::int64_t compacted = 0;
  std::int64_t confirm_at = 0;  // 0: at the present revision.
  int progress_ticks = 0;
  bool fragment = false;
  int pieces_until_break = 0;        // 0: never.
  int range_pieces_until_break = 0;  // 0: never.
  std::vector<std::int64_t> watch_starts;
  std::map<std::int64_t, std::int64_t> leases;  // Their TTLs, by id.
  int transaction_responses_to_lose = 0;
  std::vector<Renewal> renewals;
  std::string password;
  std::string token;  // Empty: authentication is off.
  int logins = 0;
  std::vector<std::unique_ptr<Node>> nodes;

  std::int64_t revision() const { return store.revision(); }

  // With its keys. Whether it was there.
  bool EndLease(std::int64_t lease) {
    store.Delete(store.KeysOf(lease));
    return leases.erase(lease) > 0;
  }
};

// One server. Handlers run on gRPC's threads and wait in small steps, so that death and cancellation are
// noticed.
class FakeCluster::Node {
 public:
  Node(State& state, std::uint64_t id) : state_(state), id_(id), kv_(*this), lease_(*this), watch_(*this) {}

  void Start() {
    if (port == 0) ReservePort();
    {
      const absl::MutexLock lock(&state_.mu);
      dying = false;
    }
    grpc::ServerBuilder builder;
    builder.AddListeningPort(fmt::format("127.0.0.1:{}", port), grpc::InsecureServerCredentials(), &port);
    builder.RegisterService(&kv_);
    builder.RegisterService(&lease_);
    builder.RegisterService(&watch_);
    builder.RegisterService(&auth_);
    builder.RegisterService(&members_);
    server_ = builder.BuildAndStart();
    CAIRN_ASSERT(server_ != nullptr, "cannot listen on port {}", port);
  }

  void Kill() {
    if (server_ == nullptr) return;
    {
      const absl::MutexLock lock(&state_.mu);
      dying = true;
    }
    server_->Shutdown(std::chrono::system_clock::now());
    server_->Wait();
    server_.reset();
  }

  // Guarded by State::mu.
  bool dying = false;
  bool frozen = false;
  bool responds_to_probes = false;
  bool has_leader = true;
  int calls = 0;
  int open_watches = 0;
  grpc::Status failure;

  int port = 0;  // Chosen at the first start.

 private:
  static constexpr absl::Duration kStep = absl::Milliseconds(2);

  class Kv final : public pb::KV::Service {
   public:
    explicit Kv(Node& node) : node_(node) {}
    grpc::Status Range(grpc::ServerContext* context, const pb::RangeRequest* request,
                       pb::RangeResponse* response) override {
      if (grpc::Status status = node_.Enter(*context); !status.ok()) return status;
      const absl::MutexLock lock(&node_.state_.mu);
      node_.FillHeader(response->mutable_header());
      node_.state_.store.Range(*request, *response);
      return grpc::Status::OK;
    }
    // The last piece has no key.
    grpc::Status RangeStream(grpc::ServerContext* context, const pb::RangeRequest* request,
                             grpc::ServerWriter<pb::RangeStreamResponse>* stream) override {
      pb::RangeResponse whole;
      if (grpc::Status status = Range(context, request, &whole); !status.ok()) return status;
      const int pieces_until_break = node_.PiecesUntilBreak();
      for (int i = 0; i < whole.kvs_size(); ++i) {
        pb::RangeStreamResponse piece;
        *piece.mutable_range_response()->add_kvs() = whole.kvs(i);
        stream->Write(piece);
        if (i + 1 == pieces_until_break) return {grpc::StatusCode::UNAVAILABLE, "broken on purpose"};
      }
      pb::RangeStreamResponse last;
      *last.mutable_range_response() = whole;
      last.mutable_range_response()->clear_kvs();
      stream->Write(last);
      return grpc::Status::OK;
    }
    grpc::Status Put(grpc::ServerContext* context, const pb::PutRequest* request,
                     pb::PutResponse* response) override {
      if (grpc::Status status = node_.Enter(*context); !status.ok()) return status;
      const absl::MutexLock lock(&node_.state_.mu);
      node_.state_.store.Put({request->key()}, request->value(), request->lease());
      node_.FillHeader(response->mutable_header());
      return grpc::Status::OK;
    }
    grpc::Status Txn(grpc::ServerContext* context, const pb::TxnRequest* request,
                     pb::TxnResponse* response) override {
      if (grpc::Status status = node_.Enter(*context); !status.ok()) return status;
      const absl::MutexLock lock(&node_.state_.mu);
      node_.state_.store.Txn(*request, *response);
      node_.FillHeader(response->mutable_header());
      if (node_.state_.transaction_responses_to_lose == 0) return grpc::Status::OK;
      --node_.state_.transaction_responses_to_lose;
      return {grpc::StatusCode::UNAVAILABLE, "the answer was lost on purpose"};
    }

   private:
    Node& node_;
  };

  class Leases final : public pb::Lease::Service {
   public:
    explicit Leases(Node& node) : node_(node) {}
    grpc::Status LeaseGrant(grpc::ServerContext* context, const pb::LeaseGrantRequest* request,
                            pb::LeaseGrantResponse* response) override {
      if (grpc::Status status = node_.Enter(*context); !status.ok()) return status;
      const absl::MutexLock lock(&node_.state_.mu);
      std::int64_t id = request->id();
      if (id == 0) id = 1000 + static_cast<std::int64_t>(node_.state_.leases.size());
      if (!node_.state_.leases.emplace(id, request->ttl()).second) {
        return {grpc::StatusCode::FAILED_PRECONDITION, "etcdserver: lease already exists"};
      }
      node_.FillHeader(response->mutable_header());
      response->set_id(id);
      response->set_ttl(request->ttl());
      return grpc::Status::OK;
    }
    grpc::Status LeaseRevoke(grpc::ServerContext* context, const pb::LeaseRevokeRequest* request,
                             pb::LeaseRevokeResponse* response) override {
      if (grpc::Status status = node_.Enter(*context); !status.ok()) return status;
      const absl::MutexLock lock(&node_.state_.mu);
      if (!node_.state_.EndLease(request->id())) {
        return {grpc::StatusCode::NOT_FOUND, "etcdserver: requested lease not found"};
      }
      node_.FillHeader(response->mutable_header());
      return grpc::Status::OK;
    }
    grpc::Status LeaseTimeToLive(grpc::ServerContext* context, const pb::LeaseTimeToLiveRequest* request,
                                 pb::LeaseTimeToLiveResponse* response) override {
      if (grpc::Status status = node_.Enter(*context); !status.ok()) return status;
      const absl::MutexLock lock(&node_.state_.mu);
      node_.FillHeader(response->mutable_header());
      response->set_id(request->id());
      response->set_ttl(-1);
      const auto found = node_.state_.leases.find(request->id());
      if (found == node_.state_.leases.end()) return grpc::Status::OK;
      response->set_ttl(found->second);
      response->set_grantedttl(found->second);
      if (!request->keys()) return grpc::Status::OK;
      for (const std::string& key : node_.state_.store.KeysOf(request->id())) response->add_keys(key);
      return grpc::Status::OK;
    }
    grpc::Status LeaseLeases(grpc::ServerContext* context, const pb::LeaseLeasesRequest*,
                             pb::LeaseLeasesResponse* response) override {
      if (grpc::Status status = node_.Enter(*context); !status.ok()) return status;
      const absl::MutexLock lock(&node_.state_.mu);
      node_.FillHeader(response->mutable_header());
      for (const auto& [id, ttl] : node_.state_.leases) response->add_leases()->set_id(id);
      return grpc::Status::OK;
    }
    grpc::Status LeaseKeepAlive(
        grpc::ServerContext* context,
        grpc::ServerReaderWriter<pb::LeaseKeepAliveResponse, pb::LeaseKeepAliveRequest>* stream) override {
      pb::LeaseKeepAliveRequest request;
      while (stream->Read(&request)) {
        if (grpc::Status status = node_.Enter(*context); !status.ok()) return status;
        stream->Write(node_.Renew(*context, request.id()));
      }
      return grpc::Status::OK;
    }

   private:
    Node& node_;
  };

  class Watches final : public pb::Watch::Service {
   public:
    explicit Watches(Node& node) : node_(node) {}
    grpc::Status Watch(grpc::ServerContext* context,
                       grpc::ServerReaderWriter<pb::WatchResponse, pb::WatchRequest>* stream) override {
      return node_.ServeWatch(*context, *stream);
    }

   private:
    Node& node_;
  };

  class Logins final : public pb::Auth::Service {
   public:
    explicit Logins(Node& node) : node_(node) {}

    grpc::Status Authenticate(grpc::ServerContext* context, const pb::AuthenticateRequest* request,
                              pb::AuthenticateResponse* response) override {
      State& state = node_.state_;
      const absl::MutexLock lock(&state.mu);
      if (grpc::Status status = node_.AwaitService(*context); !status.ok()) return status;
      ++state.logins;
      if (state.token.empty())
        return {grpc::StatusCode::FAILED_PRECONDITION, "etcdserver: authentication is not enabled"};
      if (request->password() != state.password) {
        return {grpc::StatusCode::INVALID_ARGUMENT,
                "etcdserver: authentication failed, invalid user ID or password"};
      }
      response->set_token(state.token);
      return grpc::Status::OK;
    }

   private:
    Node& node_;
  };

  // For the client's probes, which are no calls of a test.
  class MemberLists final : public pb::Cluster::Service {
   public:
    explicit MemberLists(Node& node) : node_(node) {}

    grpc::Status MemberList(grpc::ServerContext* context, const pb::MemberListRequest* /*request*/,
                            pb::MemberListResponse* /*response*/) override {
      const absl::MutexLock lock(&node_.state_.mu);
      return node_.responds_to_probes ? grpc::Status::OK : node_.AwaitService(*context);
    }

   private:
    Node& node_;
  };

  // A socket that is bound and does not listen refuses connections, and keeps the kernel from giving the port
  // to another process while the server is down.
  void ReservePort() {
    const int on = 1;
    sockaddr_in address{};
    address.sin_family = AF_INET;
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    socklen_t size = sizeof address;
    const bool bound = setsockopt(reservation_.get(), SOL_SOCKET, SO_REUSEADDR, &on, sizeof on) == 0 &&
                       bind(reservation_.get(), reinterpret_cast<sockaddr*>(&address), size) == 0 &&
                       getsockname(reservation_.get(), reinterpret_cast<sockaddr*>(&address), &size) == 0;
    CAIRN_ASSERT(bound, "cannot reserve a port: errno {}", errno);
    port = ntohs(address.sin_port);
  }

  int PiecesUntilBreak() {
    const absl::MutexLock lock(&state_.mu);
    return state_.range_pieces_until_break;
  }

  void FillHeader(pb::ResponseHeader* header) const {
    header->set_cluster_id(state_.cluster_id);
    header->set_member_id(id_);
    header->set_revision(state_.revision());
  }

  grpc::Status Enter(grpc::ServerContext& context) {
    const absl::MutexLock lock(&state_.mu);
    ++calls;
    if (grpc::Status status = AwaitService(context); !status.ok()) return status;
    if (state_.token.empty()) return failure;
    const auto token = context.client_metadata().find("token");
    if (token == context.client_metadata().end())
      return {grpc::StatusCode::INVALID_ARGUMENT, "etcdserver: user name is empty"};
    if (token->second != state_.token)
      return {grpc::StatusCode::UNAUTHENTICATED, "etcdserver: invalid auth token"};
    return failure;
  }

  // Under the lock.
  grpc::Status AwaitService(grpc::ServerContext& context) {
    while (frozen && !dying && !context.IsCancelled()) WaitStep();
    if (dying) return {grpc::StatusCode::UNAVAILABLE, "etcdserver: server stopped"};
    if (context.IsCancelled()) return grpc::Status::CANCELLED;
    if (!has_leader && context.client_metadata().count("hasleader") > 0) {
      return {grpc::StatusCode::UNAVAILABLE, "etcdserver: no leader"};
    }
    return grpc::Status::OK;
  }

  pb::LeaseKeepAliveResponse Renew(const grpc::ServerContext& context, std::int64_t lease) {
    const absl::MutexLock lock(&state_.mu);
    state_.renewals.push_back({.node = static_cast<std::size_t>(id_ - 1),
                               .lease = lease,
                               .wanted_leader = context.client_metadata().count("hasleader") > 0});
    pb::LeaseKeepAliveResponse response;
    FillHeader(response.mutable_header());
    response.set_id(lease);
    const auto found = state_.leases.find(lease);
    response.set_ttl(found == state_.leases.end() ? 0 : found->second);
    return response;
  }

  void WaitStep() { state_.mu.AwaitWithTimeout(absl::Condition(&dying), kStep); }

  grpc::Status ServeWatch(grpc::ServerContext& context,
                          grpc::ServerReaderWriter<pb::WatchResponse, pb::WatchRequest>& stream) {
    pb::WatchRequest request;
    if (!stream.Read(&request)) return grpc::Status::OK;
    if (grpc::Status status = Enter(context); !status.ok()) {
      if (status.error_code() != grpc::StatusCode::UNAUTHENTICATED) return status;
      pb::WatchResponse rejected;
      rejected.set_created(true);
      rejected.set_canceled(true);
      rejected.set_cancel_reason("rpc error: code = Unauthenticated desc = " + status.error_message());
      stream.Write(rejected);
      stream.Read(&request);  // The stream outlives the watch.
      return grpc::Status::OK;
    }
    std::int64_t next = request.create_request().start_revision();
    int ticks = 0;
    pb::WatchResponse created;
    bool compacted = false;
    {
      const absl::MutexLock lock(&state_.mu);
      state_.watch_starts.push_back(next);
      if (next == 0) next = state_.revision() + 1;
      ticks = state_.progress_ticks;
      FillHeader(created.mutable_header());
      if (state_.confirm_at > 0) created.mutable_header()->set_revision(std::exchange(state_.confirm_at, 0));
      created.set_created(true);
      compacted = next < state_.compacted;
      ++open_watches;
    }
    stream.Write(created);
    if (compacted) {
      const absl::MutexLock lock(&state_.mu);
      --open_watches;
      pb::WatchResponse cancelled;
      cancelled.set_canceled(true);
      cancelled.set_compact_revision(state_.compacted);
      stream.Write(cancelled);
      return grpc::Status::OK;
    }
    grpc::Status status = FollowHistory(context, stream, request.create_request(), next, ticks);
    const absl::MutexLock lock(&state_.mu);
    --open_watches;
    return status;
  }

  grpc::Status FollowHistory(grpc::ServerContext& context,
                             grpc::ServerReaderWriter<pb::WatchResponse, pb::WatchRequest>& stream,
                             const pb::WatchCreateRequest& watch, std::int64_t next, int ticks) {
    while (true) {
      std::vector<pb::WatchResponse> responses;
      bool break_after = false;
      {
        const absl::MutexLock lock(&state_.mu);
        while (!dying && !context.IsCancelled() && next > state_.revision() &&
               ticks == state_.progress_ticks) {
          WaitStep();
        }
        if (dying || context.IsCancelled())
          return {grpc::StatusCode::UNAVAILABLE, "etcdserver: server stopped"};
        responses = TakeResponses(watch, next, ticks, break_after);
      }
      for (const pb::WatchResponse& response : responses) stream.Write(response);
      if (break_after) return {grpc::StatusCode::UNAVAILABLE, "broken on purpose"};
    }
  }

  // One revision, or progress. Under the lock.
  std::vector<pb::WatchResponse> TakeResponses(const pb::WatchCreateRequest& watch, std::int64_t& next,
                                               int& ticks, bool& break_after) {
    pb::WatchResponse whole;
    FillHeader(whole.mutable_header());
    if (next > state_.revision()) {
      ticks = state_.progress_ticks;
      return {whole};
    }
    std::vector<mvccpb::Event> events;
    for (const mvccpb::Event& event : state_.store.EventsOf(next)) {
      if (FakeStore::IsIn(event.kv().key(), watch.key(), watch.range_end())) events.push_back(event);
    }
    ++next;
    if (events.empty()) return {};
    std::vector<pb::WatchResponse> responses;
    if (!state_.fragment) {
      for (const mvccpb::Event& event : events) *whole.add_events() = event;
      return {whole};
    }
    for (std::size_t i = 0; i < events.size(); ++i) {
      pb::WatchResponse piece = whole;
      *piece.add_events() = events[i];
      piece.set_fragment(i + 1 < events.size());
      responses.push_back(std::move(piece));
      if (static_cast<int>(responses.size()) == state_.pieces_until_break) {
        state_.pieces_until_break = 0;
        break_after = true;
        break;
      }
    }
    return responses;
  }

  State& state_;
  const std::uint64_t id_;
  Kv kv_;
  Leases lease_;
  Watches watch_;
  Logins auth_{*this};
  MemberLists members_{*this};
  const UniqueFd reservation_{socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)};
  std::unique_ptr<grpc::Server> server_;
};

FakeCluster::FakeCluster(std::size_t nodes) : state_(std::make_unique<State>()) {
  for (std::size_t i = 0; i < nodes; ++i) {
    state_->nodes.push_back(std::make_unique<Node>(*state_, i + 1));
    state_->nodes.back()->Start();
  }
}

FakeCluster::~FakeCluster() {
  for (const std::unique_ptr<Node>& node : state_->nodes) node->Kill();
}

std::vector<Endpoint> FakeCluster::endpoints() const {
  std::vector<Endpoint> endpoints;
  for (const std::unique_ptr<Node>& node : state_->nodes) {
    endpoints.push_back(*ParseEndpoint(fmt::format("127.0.0.1:{}", node->port)));
  }
  return endpoints;
}

void FakeCluster::Kill(std::size_t node) { state_->nodes[node]->Kill(); }
void FakeCluster::Restart(std::size_t node) { state_->nodes[node]->Start(); }

void FakeCluster::Freeze(std::size_t node) {
  const absl::MutexLock lock(&state_->mu);
  state_->nodes[node]->frozen = true;
}

void FakeCluster::DelayCalls(std::size_t node) {
  const absl::MutexLock lock(&state_->mu);
  state_->nodes[node]->frozen = state_->nodes[node]->responds_to_probes = true;
}

void FakeCluster::Thaw(std::size_t node) {
  const absl::MutexLock lock(&state_->mu);
  state_->nodes[node]->frozen = false;
}

void FakeCluster::FailWith(std::size_t node, grpc::Status status) {
  const absl::MutexLock lock(&state_->mu);
  state_->nodes[node]->failure = std::move(status);
}

std::int64_t FakeCluster::Put(const std::string& key, const std::string& value) {
  return PutMany({key}, value);
}

std::int64_t FakeCluster::PutMany(const std::vector<std::string>& keys, const std::string& value) {
  const absl::MutexLock lock(&state_->mu);
  return state_->store.Put(keys, value);
}

std::int64_t FakeCluster::Delete(const std::string& key) {
  const absl::MutexLock lock(&state_->mu);
  return state_->store.Delete({key});
}

pb::TxnResponse FakeCluster::Txn(const pb::TxnRequest& request) {
  const absl::MutexLock lock(&state_->mu);
  pb::TxnResponse response;
  state_->store.Txn(request, response);
  return response;
}

void FakeCluster::LoseTransactionResponses(int count) {
  const absl::MutexLock lock(&state_->mu);
  state_->transaction_responses_to_lose = count;
}

void FakeCluster::BreakRangesAfter(int pieces) {
  const absl::MutexLock lock(&state_->mu);
  state_->range_pieces_until_break = pieces;
}

void FakeCluster::Compact(std::int64_t revision) {
  const absl::MutexLock lock(&state_->mu);
  state_->compacted = revision;
}

void FakeCluster::StartAnew(std::uint64_t cluster_id) {
  const absl::MutexLock lock(&state_->mu);
  state_->store = {};
  state_->cluster_id = cluster_id;
}

void FakeCluster::ConfirmNextWatchAt(std::int64_t revision) {
  const absl::MutexLock lock(&state_->mu);
  state_->confirm_at = revision;
}

void FakeCluster::SendProgress() {
  const absl::MutexLock lock(&state_->mu);
  ++state_->progress_ticks;
}

void FakeCluster::FragmentNext(int pieces_until_break) {
  const absl::MutexLock lock(&state_->mu);
  state_->fragment = true;
  state_->pieces_until_break = pieces_until_break;
}

void FakeCluster::AddLease(std::int64_t lease, std::int64_t ttl) {
  const absl::MutexLock lock(&state_->mu);
  state_->leases[lease] = ttl;
}

void FakeCluster::RemoveLease(std::int64_t lease) {
  const absl::MutexLock lock(&state_->mu);
  state_->EndLease(lease);
}

void FakeCluster::LoseLeader(std::size_t node) {
  const absl::MutexLock lock(&state_->mu);
  state_->nodes[node]->has_leader = false;
}

void FakeCluster::RequirePassword(const std::string& password) {
  const absl::MutexLock lock(&state_->mu);
  state_->password = password;
  state_->token += 't';
}

int FakeCluster::logins() const {
  const absl::MutexLock lock(&state_->mu);
  return state_->logins;
}

std::int64_t FakeCluster::revision() const {
  const absl::MutexLock lock(&state_->mu);
  return state_->revision();
}

int FakeCluster::calls(std::size_t node) const {
  const absl::MutexLock lock(&state_->mu);
  return state_->nodes[node]->calls;
}

bool FakeCluster::WaitForWatches(std::size_t count) const {
  const absl::MutexLock lock(&state_->mu);
  const auto enough = [&] { return state_->watch_starts.size() >= count; };
  return state_->mu.AwaitWithTimeout(absl::Condition(&enough), absl::Seconds(20));
}

std::vector<std::string> FakeCluster::KeysFrom(const std::string& prefix) const {
  const absl::MutexLock lock(&state_->mu);
  pb::RangeRequest request;
  request.set_key(prefix);
  request.set_range_end(PrefixEnd(prefix));
  pb::RangeResponse response;
  state_->store.Range(request, response);
  std::vector<std::string> keys;
  for (const mvccpb::KeyValue& kv : response.kvs()) keys.push_back(kv.key());
  return keys;
}

std::vector<std::int64_t> FakeCluster::watch_starts() const {
  const absl::MutexLock lock(&state_->mu);
  return state_->watch_starts;
}

std::vector<Renewal> FakeCluster::renewals() const {
  const absl::MutexLock lock(&state_->mu);
  return state_->renewals;
}

}  // namespace cairn::kv::client::testing

#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <stop_token>
#include <string>
#include <utility>
#include <vector>

#include "kv/client/client.h"
#include "kv/model/progress.h"
#include "raft/base/status.h"

namespace cairn::kv::etcd::compare {

namespace pb = ::etcdserverpb;

// Reads from one URL. Read() blocks, and several threads may call it. `stop` cancels it.
struct Connection {
  // A proxy spreads calls over its members, so a call is repeated until the wanted one responds.
  static constexpr int kMaxProxyTries = 200;

  template <class Stub, class Request, class Response>
  absl::StatusOr<Response> Read(grpc::Status (Stub::*method)(grpc::ClientContext*, const Request&, Response*),
                                const Request& request, const std::stop_token& stop) const {
    Response response;
    const auto attempt = [&](Stub& stub, grpc::ClientContext& context) {
      const std::stop_callback cancel(stop, [&] { context.TryCancel(); });
      return client::RejectEmpty((stub.*method)(&context, request, &response), response);
    };
    absl::Status failure = absl::UnavailableError(url() + " now leads to another member");
    for (int tries = 0; tries < (balanced ? kMaxProxyTries : 1); ++tries) {
      absl::Status status = etcd->caller().Converse<Stub>(client::CallKind::kRead, call, 0, attempt);
      if (status.ok() && (!member || response.header().member_id() == *member)) return response;
      if (status.ok()) continue;
      // An error names no member, and another one may have compacted the revision or not have reached it.
      if (!IsError(status, client::ServerError::kCompacted) && !IsError(status, client::ServerError::kOther))
        return status;
      failure = std::move(status);
    }
    return failure;
  }

  [[nodiscard]] const std::string& url() const { return etcd->endpoints().name(0); }

  std::shared_ptr<client::Client> etcd = nullptr;  // Shared by the members behind a proxy.
  client::CallOptions call = {};
  std::optional<std::uint64_t> member = {};  // Only this member's responses count.
  bool balanced = false;                     // The URL leads to several members.
};

using Task = absl::FunctionRef<absl::Status(std::size_t index, const std::stop_token& stop)>;

// Runs `count` tasks on a thread each, and returns their results. The calling thread polls `check`, whose
// error stops them. All threads are joined when it returns.
absl::StatusOr<std::vector<absl::Status>> RunTasks(std::size_t count, absl::FunctionRef<absl::Status()> check,
                                                   Task task);

// How to reach an etcd cluster.
struct EtcdEndpoints {
  std::vector<std::string> urls;  // Not empty.
  client::TlsCredentials tls;
  client::ChannelOptions channel;
  client::CallOptions call;
};

using Series = std::pair<int, int>;  // The major and minor version.
// AuthStatus goes through etcd's log, where it crashes any older member.
inline constexpr Series kFirstWithAuthStatus = {3, 5};

struct EtcdMemberInfo {
  [[nodiscard]] bool found() const { return connection.etcd != nullptr; }
  [[nodiscard]] std::optional<Series> series() const;

  std::uint64_t id = 0;
  std::string name = {};  // The ID in hexadecimal, if the name is unknown.
  bool learner = false;
  std::vector<std::string> advertised_urls = {};
  std::vector<std::string> peer_urls = {};
  Connection connection = {};  // This and the next are set if found().
  pb::StatusResponse status = {};
  absl::Status failure = {};  // Why the member was not found, or could not be read.
};

// One of EtcdEndpoints::urls.
struct GivenEndpoint {
  std::string url;
  std::set<std::uint64_t> members = {};  // The members that responded there.
  bool proxy = false;                    // A TCP proxy cannot be told from a member.
  absl::Status failure = {};
};

struct EtcdMemberList {
  [[nodiscard]] std::size_t majority() const;
  // By its name, or by its ID in hexadecimal. Null unless exactly one matches.
  [[nodiscard]] const EtcdMemberInfo* Find(std::string_view name) const;
  [[nodiscard]] bool AllKnowAuthStatus() const;

  std::uint64_t cluster_id = 0;
  bool listed = false;                  // False behind etcd's grpc-proxy, which hides the member list.
  std::vector<EtcdMemberInfo> members;  // Sorted by name.
  std::vector<GivenEndpoint> endpoints;
};

// Looks for each member at the given URLs, and then at those that it advertises. Fails if none responds, or
// if the given URLs lead to two clusters. Blocks; `progress` runs on the calling thread, and may cancel.
absl::StatusOr<EtcdMemberList> FindMembers(const EtcdEndpoints& access, const Progress& progress);

}  // namespace cairn::kv::etcd::compare

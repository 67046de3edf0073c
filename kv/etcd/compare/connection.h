#pragma once

#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <vector>

#include "kv/client/client.h"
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
    for (int tries = 0; tries < (balanced ? kMaxProxyTries : 1); ++tries) {
      CAIRN_RETURN_IF_ERROR(etcd->caller().Converse<Stub>(client::CallKind::kRead, call, 0, attempt));
      if (!member || response.header().member_id() == *member) return response;
    }
    return absl::UnavailableError(url() + " now leads to another member");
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

}  // namespace cairn::kv::etcd::compare

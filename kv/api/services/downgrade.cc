#include "kv/api/services/downgrade.h"

#include <algorithm>
#include <string_view>

#include "etcd/rpc.pb.h"
#include "kv/api/backend/header.h"

namespace cairn::kv::api {
namespace {

// Two or three numbers with dots between them.
bool IsVersion(std::string_view text) {
  int numbers = 0;
  while (true) {
    const std::size_t dot = text.find('.');
    const std::string_view number = text.substr(0, dot);
    if (number.empty() || !std::ranges::all_of(number, [](char c) { return c >= '0' && c <= '9'; }))
      return false;
    ++numbers;
    if (dot == std::string_view::npos) return numbers == 2 || numbers == 3;
    text.remove_prefix(dot + 1);
  }
}

}  // namespace

Task ServeDowngrade(UnaryCall& call) {
  CAIRN_ASSIGN_OR_RETURN(const auto* request, call.Parse<etcdserverpb::DowngradeRequest>());
  if (request->action() == etcdserverpb::DowngradeRequest::CANCEL) {
    const Backend& backend = call.backend();
    const std::string& version = backend.options.etcd_version;
    etcdserverpb::DowngradeResponse response;
    FillHeader(backend, backend.deps.reader.current_revision(), response);
    response.set_version(version.substr(0, version.rfind('.')));
    return call.Respond(response);
  }
  if (request->action() != etcdserverpb::DowngradeRequest::VALIDATE &&
      request->action() != etcdserverpb::DowngradeRequest::ENABLE) {
    return absl::UnknownError("etcdserver: unknown method");
  }
  return absl::InvalidArgumentError(IsVersion(request->version())
                                        ? "etcdserver: invalid downgrade target version"
                                        : "etcdserver: wrong downgrade target version format");
}

}  // namespace cairn::kv::api

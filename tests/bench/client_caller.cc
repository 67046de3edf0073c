// Makes the calls of operations.py through the C++ client: client_caller ENDPOINT [CA CERT KEY USER PASSWORD]
//
// Standard input has a line "METHOD BYTES" for each call, and then its request. Standard output gets a line
// with the status.

#include <functional>
#include <iostream>
#include <map>
#include <string>
#include <vector>

#include "kv/client/client.h"
#include "raft/base/status.h"

namespace cairn::kv::client {
namespace {

using Method = std::function<absl::Status(const std::string& request)>;

template <class Request, class Call>
Method Parsing(Call call) {
  return [call](const std::string& bytes) {
    Request request;
    return request.ParseFromString(bytes) ? call(request).status()
                                          : absl::InvalidArgumentError("a bad request");
  };
}

std::map<std::string, Method> MethodsOf(Client& client) {
  return {
      {"Range", Parsing<pb::RangeRequest>([&](const auto& r) { return client.kv().Get(r); })},
      {"Put", Parsing<pb::PutRequest>([&](const auto& r) { return client.kv().Put(r); })},
      {"DeleteRange", Parsing<pb::DeleteRangeRequest>([&](const auto& r) { return client.kv().Delete(r); })},
      {"Txn", Parsing<pb::TxnRequest>([&](const auto& r) { return client.kv().Txn(r); })},
      {"Compact", Parsing<pb::CompactionRequest>([&](const auto& r) { return client.kv().Compact(r); })},
      {"LeaseGrant", Parsing<pb::LeaseGrantRequest>(
                         [&](const auto& r) { return client.lease().Grant(std::chrono::seconds(r.ttl())); })},
      {"LeaseRevoke",
       Parsing<pb::LeaseRevokeRequest>([&](const auto& r) { return client.lease().Revoke(r.id()); })},
      {"LeaseKeepAlive", Parsing<pb::LeaseKeepAliveRequest>(
                             [&](const auto& r) { return client.lease().KeepAliveOnce(r.id()); })},
      {"LeaseTimeToLive", Parsing<pb::LeaseTimeToLiveRequest>([&](const auto& r) {
         return client.lease().TimeToLive(r.id(),
                                          r.keys() ? AttachedKeys::kInclude : AttachedKeys::kLeaveOut);
       })},
      {"LeaseLeases", [&](const auto&) { return client.lease().List().status(); }},
      {"MemberList", [&](const auto&) { return client.cluster().MemberList().status(); }},
      {"Status", [&](const auto&) { return client.maintenance().Status(0).status(); }},
      {"HashKV", [&](const auto&) { return client.maintenance().HashKv(0, 0).status(); }},
      {"Alarm", [&](const auto&) { return client.maintenance().Alarms().status(); }},
      {"UserGet",
       Parsing<pb::AuthUserGetRequest>([&](const auto& r) { return client.auth().UserGet(r.name()); })},
      {"RoleAdd",
       Parsing<pb::AuthRoleAddRequest>([&](const auto& r) { return client.auth().RoleAdd(r.name()); })},
  };
}

absl::Status Serve(const std::vector<std::string>& arguments) {
  if (arguments.size() != 1 && arguments.size() != 6)
    return absl::InvalidArgumentError("give 1 or 6 arguments");
  TlsCredentials tls;
  ChannelOptions options;
  if (arguments.size() > 1) {
    CAIRN_ASSIGN_OR_RETURN(
        tls, LoadTls({.ca_file = arguments[1], .cert_file = arguments[2], .key_file = arguments[3]}));
    options.user = arguments[4];
    options.password = arguments[5];
  }
  CAIRN_ASSIGN_OR_RETURN(std::vector<Endpoint> endpoints, ParseEndpoints(arguments[0], tls));
  Client client(std::move(endpoints), options);
  const std::map<std::string, Method> methods = MethodsOf(client);
  std::string name;
  for (std::size_t size = 0; std::cin >> name >> size && std::cin.ignore();) {
    std::string request(size, '\0');
    std::cin.read(request.data(), std::ssize(request));
    const auto method = methods.find(name);
    if (method == methods.end()) return absl::InvalidArgumentError("no such method: " + name);
    std::cout << method->second(request) << '\n' << std::flush;
  }
  return absl::OkStatus();
}

}  // namespace
}  // namespace cairn::kv::client

int main(int argc, char** argv) {
  const absl::Status status = cairn::kv::client::Serve({argv + 1, argv + argc});
  if (!status.ok()) std::cerr << status << '\n';
  return status.ok() ? 0 : 1;
}

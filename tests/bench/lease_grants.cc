// Grants leases as fast as the cluster takes them, all to end in the same second; for lease_storm.py.
//
//   lease_grants ENDPOINTS LEASES SECONDS KEYS
//
// The leases end SECONDS from now, and each has KEYS keys below "lease/". Prints how long it took.

#include <absl/strings/numbers.h>
#include <absl/strings/str_split.h>
#include <fmt/format.h>
#include <grpcpp/grpcpp.h>

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <memory>
#include <string>
#include <vector>

#include "etcd/rpc.grpc.pb.h"

namespace {

namespace pb = etcdserverpb;
using Clock = std::chrono::steady_clock;

constexpr int kInFlight = 1000;

// Makes one concurrent call for each response. `start(i, context, queue)` starts a call.
template <typename Response>
grpc::Status CallAll(std::vector<Response>& responses, auto start) {
  grpc::CompletionQueue queue;
  std::vector<grpc::ClientContext> contexts(responses.size());
  std::vector<grpc::Status> statuses(responses.size());
  for (std::size_t i = 0; i < responses.size(); ++i) {
    contexts[i].set_deadline(std::chrono::system_clock::now() + std::chrono::seconds(30));
    start(i, &contexts[i], &queue)->Finish(&responses[i], &statuses[i], &queue);
  }
  void* tag = nullptr;
  bool ok = false;
  for (std::size_t i = 0; i < responses.size(); ++i) queue.Next(&tag, &ok);
  const auto failed = std::ranges::find_if_not(statuses, &grpc::Status::ok);
  return failed == statuses.end() ? grpc::Status::OK : *failed;
}

// Their time to live is what is left until `end`, so that all deadlines are in one second.
grpc::Status GrantSome(const std::shared_ptr<grpc::Channel>& channel, Clock::time_point end, int first,
                       int count, int keys) {
  pb::LeaseGrantRequest grant;
  grant.set_ttl(std::chrono::ceil<std::chrono::seconds>(end - Clock::now()).count());
  if (grant.ttl() < 2) return {grpc::DEADLINE_EXCEEDED, "the leases end before all are granted"};
  pb::Lease::Stub lease(channel);
  pb::KV::Stub kv(channel);
  std::vector<pb::LeaseGrantResponse> granted(static_cast<std::size_t>(count));
  grpc::Status status = CallAll(granted, [&](std::size_t /*i*/, auto* context, auto* queue) {
    return lease.AsyncLeaseGrant(context, grant, queue);
  });
  std::vector<pb::PutResponse> written(granted.size());
  for (int key = 0; key < keys && status.ok(); ++key) {
    status = CallAll(written, [&](std::size_t i, auto* context, auto* queue) {
      pb::PutRequest put;
      put.set_key(fmt::format("lease/{}/{}", first + static_cast<int>(i), key));
      put.set_lease(granted[i].id());
      return kv.AsyncPut(context, put, queue);
    });
  }
  return status;
}

int Main(int argc, char** argv) {
  int leases = 0;
  int seconds = 0;
  int keys = 0;
  if (argc != 5 || !absl::SimpleAtoi(argv[2], &leases) || !absl::SimpleAtoi(argv[3], &seconds) ||
      !absl::SimpleAtoi(argv[4], &keys)) {
    fmt::print(stderr, "usage: lease_grants ENDPOINTS LEASES SECONDS KEYS\n");
    return 2;
  }
  std::vector<std::shared_ptr<grpc::Channel>> channels;
  for (const auto endpoint : absl::StrSplit(argv[1], ','))
    channels.push_back(grpc::CreateChannel(std::string(endpoint), grpc::InsecureChannelCredentials()));
  const Clock::time_point start = Clock::now();
  for (int first = 0; first < leases; first += kInFlight) {
    std::ranges::rotate(channels, channels.begin() + 1);
    const grpc::Status status = GrantSome(channels.front(), start + std::chrono::seconds(seconds), first,
                                          std::min(kInFlight, leases - first), keys);
    if (status.ok()) continue;
    fmt::print(stderr, "leases from {}: {}\n", first, status.error_message());
    return 1;
  }
  fmt::print("{:.1f}\n", std::chrono::duration<double>(Clock::now() - start).count());
  return 0;
}

}  // namespace

int main(int argc, char** argv) { return Main(argc, argv); }

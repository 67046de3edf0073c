// increments ENDPOINTS TOTAL: makes at least TOTAL increments, and goes on until its input ends; then prints
// how many it made, and how often a stream had to send its pending ones again. Whatever goes wrong at the
// cluster meanwhile, each is to count once.
//
// An increment is a put: the version of its key grows by one, also when the put is made twice. Half of the
// writers use unary calls, the others a pipeline. Each has a key of its own below "count/".

#include <fmt/format.h>

#include <atomic>
#include <cstdio>
#include <cstdlib>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "kv/client/client.h"
#include "kv/client/pipeline.h"
#include "raft/base/status.h"

namespace cairn::kv::client {
namespace {

constexpr int kWriters = 16;

class Increments {
 public:
  Increments(std::vector<Endpoint> endpoints, std::int64_t total)
      : endpoints_(std::move(endpoints)), total_(total) {}

  // How many were made; an error if one failed, whatever its outcome.
  absl::StatusOr<std::int64_t> Run() {
    std::vector<std::thread> threads;
    for (int i = 0; i < kWriters; ++i) {
      threads.emplace_back([this, i] { Report(i % 2 == 0 ? Call(i) : Pipe(i)); });
    }
    std::thread input([this] {
      while (std::getchar() != EOF) {
      }
      input_ended_ = true;
    });
    for (std::thread& thread : threads) thread.join();
    // After an error, do not wait for the input to end.
    if (failed_) {
      input.detach();
      return absl::InternalError("a writer failed");
    }
    input.join();
    return made_.load();
  }

  [[nodiscard]] std::int64_t resumptions() const { return resumptions_; }

 private:
  [[nodiscard]] bool Goes() const { return !failed_ && (made_ < total_ || !input_ended_); }

  pb::PutRequest PutOf(int writer) const {
    pb::PutRequest put;
    put.set_key(fmt::format("count/{}", writer));
    return put;
  }

  absl::Status Call(int writer) {
    Client client(endpoints_, {}, static_cast<std::size_t>(writer) % endpoints_.size());
    const pb::PutRequest put = PutOf(writer);
    while (Goes()) {
      CAIRN_RETURN_IF_ERROR(client.kv().Put(put, {.timeout = std::chrono::seconds(60)}).status());
      ++made_;
    }
    return absl::OkStatus();
  }

  absl::Status Pipe(int writer) {
    Client client(endpoints_, {}, static_cast<std::size_t>(writer) % endpoints_.size());
    const auto count = [this](std::uint64_t, const v1::PipelineAnswer& response) {
      response.code() == 0 ? ++made_ : failed_ = true;
    };
    PipelineOptions options;
    options.window = 4;  // More, and a member that was away does not catch up.
    options.patience = std::chrono::seconds(60);
    options.call.timeout = std::chrono::seconds(60);
    CAIRN_ASSIGN_OR_RETURN(const std::unique_ptr<Pipeline> pipeline, Pipeline::Open(client, count, options));
    pb::RequestOp command;
    *command.mutable_request_put() = PutOf(writer);
    while (Goes()) CAIRN_RETURN_IF_ERROR(pipeline->Send(command));
    absl::Status flushed = pipeline->Flush();
    resumptions_ += pipeline->resumptions();
    return flushed;
  }

  void Report(const absl::Status& status) {
    if (status.ok()) return;
    failed_ = true;
    fmt::print(stderr, "increments: {}\n", MessageOf(status));
  }

  const std::vector<Endpoint> endpoints_;
  const std::int64_t total_;
  std::atomic<std::int64_t> made_ = 0;
  std::atomic<std::int64_t> resumptions_ = 0;
  std::atomic<bool> failed_ = false;
  std::atomic<bool> input_ended_ = false;
};

int Main(int argc, char** argv) {
  absl::StatusOr<std::vector<Endpoint>> endpoints = ParseEndpoints(argc == 3 ? argv[1] : "");
  if (!endpoints.ok()) {
    fmt::print(stderr, "increments ENDPOINTS TOTAL\n");
    return 2;
  }
  Increments increments(*std::move(endpoints), std::atoll(argv[2]));
  const absl::StatusOr<std::int64_t> made = increments.Run();
  if (made.ok()) fmt::print("{} {}\n", *made, increments.resumptions());
  std::fflush(stdout);
  // The thread at the input may still be there.
  std::_Exit(made.ok() ? 0 : 1);
}

}  // namespace
}  // namespace cairn::kv::client

int main(int argc, char** argv) { return cairn::kv::client::Main(argc, argv); }

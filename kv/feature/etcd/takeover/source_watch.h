#pragma once

#include <absl/synchronization/mutex.h>

#include <memory>

#include "kv/client/bidi_stream.h"
#include "kv/feature/etcd/takeover/source.h"
#include "kv/feature/etcd/takeover/source_snapshot.h"
#include "kv/store/range/scratch_file.h"
#include "raft/thread/thread.h"

namespace cairn::kv::etcd::takeover {

// One stream of all of etcd's changes. It never resumes: older versions of etcd lose the deletions at the
// compact revision, so a new stream must start at a revision that is already applied. One thread.
class SourceWatch {
 public:
  static absl::StatusOr<std::unique_ptr<SourceWatch>> Open(Source& source, Revision from);
  ~SourceWatch();

  // Receives into a file until Next() has caught up. etcd serves a watcher that is behind slowly and at a
  // high cost to its other clients, and may compact past it.
  absl::Status StartSpooling(const Scratch& scratch);
  [[nodiscard]] bool spooling() const { return spooler_.started() || read_ < SpooledBytes(); }

  // Returns a response or a fragment of one, or no events after a short wait. Errors are final; OutOfRange
  // means that etcd has compacted the next revision.
  absl::StatusOr<pb::WatchResponse> Next();

 private:
  SourceWatch(Source& source, std::size_t endpoint, Revision from);

  absl::Status Start();
  absl::StatusOr<pb::WatchResponse> Receive();
  absl::StatusOr<pb::WatchResponse> TakeResponse();
  [[nodiscard]] absl::Status Failure(absl::StatusCode code, std::string message) const;
  absl::Status Spool(const std::stop_token& stop);
  [[nodiscard]] std::uint64_t SpooledBytes() const;
  absl::StatusOr<pb::WatchResponse> ReadSpooled();

  Source& source_;
  const std::size_t endpoint_;
  const Revision from_;
  const std::uint64_t credentials_version_ = source_.connection().version();
  const std::unique_ptr<client::Client> client_ = source_.NewClient(endpoint_);
  bool started_ = false;

  // The spooler's while it runs.
  grpc::CompletionQueue queue_;
  client::BidiStream<pb::WatchRequest, pb::WatchResponse> stream_;
  bool response_due_ = true;  // The confirmation, or a further fragment.
  int empty_polls_ = 0;       // While a response is due.
  absl::Status spool_status_;

  mutable absl::Mutex mu_;
  std::unique_ptr<ScratchFile> file_ ABSL_GUARDED_BY(mu_);  // Responses, each after its length.
  std::uint64_t read_ = 0;
  Thread spooler_;
};

}  // namespace cairn::kv::etcd::takeover

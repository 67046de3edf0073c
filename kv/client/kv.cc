#include "kv/client/kv.h"

#include <fmt/format.h>
#include <grpc/support/time.h>

#include <algorithm>
#include <cstdint>

#include "kv/client/download.h"
#include "raft/base/status.h"

namespace cairn::kv::client {
namespace {

// What a streamed range has delivered. gRPC reports OK even if the last message was cut off.
struct RangeTally {
  void Add(const pb::RangeResponse& piece) {
    begun = true;
    keys += piece.kvs_size();
    count = std::max(count, piece.count());
    if (piece.has_header()) ++headers;
  }
  // The last piece has the header and the count, which ignores limits and filters.
  [[nodiscard]] bool IsWhole() const { return headers == 1 && keys <= count; }

  bool begun = false;
  std::int64_t keys = 0;
  std::int64_t count = 0;
  std::int64_t headers = 0;
};

// The attempt's status for Judge(). A stream that has delivered data must not be retried.
grpc::Status EndOf(const Download<pb::RangeStreamResponse>& download, const RangeTally& tally) {
  grpc::Status status = download.status();
  if (download.fell_silent()) status = {grpc::StatusCode::DEADLINE_EXCEEDED, "the stream timed out"};
  if (status.ok() && !tally.IsWhole())
    status = {grpc::StatusCode::UNAVAILABLE, "a piece of the response is missing or repeated"};
  if (status.ok() || !tally.begun) return status;
  return {grpc::StatusCode::ABORTED, fmt::format("the response stream broke: {}", status.error_message())};
}

}  // namespace

absl::StatusOr<pb::RangeResponse> Kv::Get(const pb::RangeRequest& request, const CallOptions& options) {
  return caller_.Call(CallKind::kRead, options, std::nullopt, request, &pb::KV::Stub::Range);
}

absl::StatusOr<pb::RangeResponse> Kv::GetAt(std::size_t endpoint, const pb::RangeRequest& request,
                                            const CallOptions& options) {
  return caller_.Call(CallKind::kRead, options, endpoint, request, &pb::KV::Stub::Range);
}

absl::Status Kv::Stream(const pb::RangeRequest& request, const CallOptions& options, TakePiece take) {
  absl::Status taken;
  const auto talk = [&](pb::KV::Stub& stub, grpc::ClientContext& context) {
    const auto attempt_end = context.deadline();               // Failover is possible until the first chunk.
    context.set_deadline(gpr_inf_future(GPR_CLOCK_REALTIME));  // Download times each step instead.
    if (NeedsLeader(request)) RequireLeader(context);
    Download<pb::RangeStreamResponse> download(context, options.timeout, attempt_end);
    const auto prepare = [&](grpc::CompletionQueue* queue) {
      return stub.PrepareAsyncRangeStream(&context, request, queue);
    };
    RangeTally tally;
    taken = download.Run(prepare, [&](const pb::RangeStreamResponse& part) {
      tally.Add(part.range_response());
      return take(part.range_response());
    });
    return taken.ok() ? EndOf(download, tally) : grpc::Status::CANCELLED;
  };
  absl::Status status = caller_.Converse<pb::KV::Stub>(CallKind::kRead, options, std::nullopt, talk);
  return taken.ok() ? status : taken;
}

absl::StatusOr<pb::ResponseHeader> Kv::ReadPages(const std::string& key, const std::string& range_end,
                                                 const CallOptions& options, TakePage take) {
  constexpr std::int64_t kPageBytes = 4 << 20;
  constexpr std::int64_t kMaxPageKeys = 20'000;
  std::int64_t limit = 1024;
  pb::RangeRequest request;
  request.set_key(key);
  request.set_range_end(range_end);
  pb::ResponseHeader header;
  while (true) {
    request.set_limit(limit);
    request.set_revision(header.revision());
    absl::StatusOr<pb::RangeResponse> page = Get(request, options);
    if (HalveIfTooLarge(page.status(), limit)) continue;
    CAIRN_RETURN_IF_ERROR(page.status());
    if (header.revision() == 0) header = page->header();
    const bool is_last = !page->more() || page->kvs().empty();
    if (!is_last) {
      request.set_key(page->kvs().rbegin()->key() + '\0');
      const auto bytes = static_cast<std::int64_t>(page->ByteSizeLong());
      limit = std::clamp<std::int64_t>(kPageBytes * page->kvs_size() / bytes, 1, kMaxPageKeys);
    }
    CAIRN_RETURN_IF_ERROR(take(*page));
    if (is_last) return header;
  }
}

absl::StatusOr<pb::RangeResponse> Kv::List(const std::string& key, const std::string& range_end,
                                           const CallOptions& options) {
  const SteadyTime deadline = std::chrono::steady_clock::now() + Bounded(options.timeout);
  while (true) {
    pb::RangeResponse all;
    const absl::StatusOr<pb::ResponseHeader> header =
        ReadPages(key, range_end, options, [&](pb::RangeResponse& page) {
          for (mvccpb::KeyValue& kv : *page.mutable_kvs()) all.add_kvs()->Swap(&kv);
          return absl::OkStatus();
        });
    if (absl::IsOutOfRange(header.status()) && std::chrono::steady_clock::now() < deadline) continue;
    CAIRN_RETURN_IF_ERROR(header.status());
    *all.mutable_header() = *header;
    all.set_count(all.kvs_size());
    return all;
  }
}

absl::StatusOr<pb::PutResponse> Kv::Put(const pb::PutRequest& request, const CallOptions& options) {
  return caller_.Call(CallKind::kInSession, options, std::nullopt, request, &pb::KV::Stub::Put);
}

absl::StatusOr<pb::DeleteRangeResponse> Kv::Delete(const pb::DeleteRangeRequest& request,
                                                   const CallOptions& options) {
  return caller_.Call(CallKind::kInSession, options, std::nullopt, request, &pb::KV::Stub::DeleteRange);
}

absl::StatusOr<pb::TxnResponse> Kv::Txn(const pb::TxnRequest& request, const CallOptions& options) {
  const CallKind kind = IsReadOnly(request) ? CallKind::kRead : CallKind::kInSession;
  return caller_.Call(kind, options, std::nullopt, request, &pb::KV::Stub::Txn);
}

absl::StatusOr<pb::TxnResponse> Kv::RepeatableTxn(const pb::TxnRequest& request, const CallOptions& options) {
  return caller_.Call(CallKind::kInSessionOrRepeatable, options, std::nullopt, request, &pb::KV::Stub::Txn);
}

absl::StatusOr<pb::CompactionResponse> Kv::Compact(const pb::CompactionRequest& request,
                                                   const CallOptions& options) {
  return caller_.Call(CallKind::kInSession, options, std::nullopt, request, &pb::KV::Stub::Compact);
}

std::string PrefixEnd(std::string_view prefix) {
  std::string end(prefix);
  while (!end.empty() && static_cast<unsigned char>(end.back()) == 0xff) end.pop_back();
  if (end.empty()) return std::string(1, '\0');
  end.back() = static_cast<char>(static_cast<unsigned char>(end.back()) + 1);
  return end;
}

pb::RangeRequest RevisionRequest(const std::string& key) {
  pb::RangeRequest request;
  request.set_key(key.empty() ? std::string(1, '\0') : key);  // A watch takes an empty key as that one.
  request.set_count_only(true);
  return request;
}

bool IsReadOnly(const pb::TxnRequest& request) {
  const auto reads = [](const pb::RequestOp& op) {
    return op.has_request_range() || (op.has_request_txn() && IsReadOnly(op.request_txn()));
  };
  return std::all_of(request.success().begin(), request.success().end(), reads) &&
         std::all_of(request.failure().begin(), request.failure().end(), reads);
}

}  // namespace cairn::kv::client

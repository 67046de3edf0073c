#include "kv/apply/request.h"

#include <fmt/format.h>

#include <utility>

#include "raft/base/assert.h"
#include "raft/base/status.h"

namespace cairn::kv {

std::unique_ptr<KvResult> RejectedResult(const ApplyContext& context, absl::Status status) {
  CAIRN_ASSERT(!status.ok(), "entry {} is rejected, but its client would see a success", context.index);
  auto result = std::make_unique<KvResult>();
  result->status = std::move(status);
  result->revision = context.writer.revision();
  return result;
}

// Unavailable, because clients take any other code as "not done".
absl::Status TookEffectButTooLarge(Revision revision, std::size_t bytes) {
  return absl::UnavailableError(fmt::format(
      "etcdserver: the request took effect at revision {}, but its answer exceeds {} bytes: read the "
      "keys in parts",
      revision, bytes));
}

std::unique_ptr<KvResult> FinishResult(ApplyContext& context, MessageWriter&& out) {
  auto result = std::make_unique<KvResult>();
  result->revision = context.writer.visible_revision();
  if (!context.wants_response) return result;
  if (context.session_limit && (context.response_too_large || out.bytes() > context.session_limit->bytes))
    context.session_limit->exceeded = true;
  if (context.response_too_large || out.bytes() > context.max_response_bytes) {
    result->status = TookEffectButTooLarge(result->revision, context.max_response_bytes);
    return result;
  }
  context.body_dropped = out.dropped();
  result->body = std::move(out).Finish();
  if (const absl::Status settled = context.reservation.Finalize(result->body); !settled.ok()) {
    context.body_dropped = true;
    result->body.clear();
    result->status = absl::UnavailableError(fmt::format(
        "etcdserver: the request took effect at revision {}, but its response is lost ({}): read the keys",
        result->revision, MessageOf(settled)));
    return result;
  }
  result->reservation = std::move(context.reservation);
  return result;
}

absl::Status AppendRecord(ApplyContext& context, std::uint32_t field, const VersionInfo& info,
                          MessageWriter& out) {
  if (!context.builds_response()) return absl::OkStatus();
  CAIRN_ASSIGN_OR_RETURN(FoundRecord record, context.writer.view().RecordOf(info));
  const std::size_t before = out.bytes();
  if (record.bytes().size() < out.pin_bytes()) {
    out.Message(field, record.bytes());
  } else {
    out.Message(field, std::move(record).Share(context.writer.view().generation()));
  }
  context.reservation.Add(out, out.bytes() - before);
  if (out.bytes() > context.max_response_bytes) context.response_too_large = true;
  return absl::OkStatus();
}

}  // namespace cairn::kv

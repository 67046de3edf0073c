#include "kv/feature/diagnosis/prefix_sizes.h"

#include <algorithm>
#include <string>
#include <unordered_map>

#include "etcd/rpc.pb.h"
#include "kv/api/services/hidden_history.h"
#include "kv/api/services/results.h"
#include "kv/model/errors.h"
#include "kv/model/key_value.h"
#include "kv/model/wire.h"
#include "kv/telemetry/usage/size_table.h"
#include "raft/base/status.h"

namespace cairn::kv::diagnosis {
namespace {

using cairn::v1::PrefixSizesRequest;
using cairn::v1::PrefixSizesResponse;

constexpr std::size_t kSizesPageBytes = 1 << 20;
constexpr std::uint64_t kSizesPageKeys = 32 << 10;  // Scanned, whether live or deleted.
// A page of small tombstones can refer to any amount of replaced values.
constexpr std::size_t kReplacedPageBytes = 16 << 20;

class SizesPage {
 public:
  SizesPage(Reader& reader, const PrefixSizesRequest& request)
      : reader_(reader),
        request_(request),
        range_(KeyRange::FromPrefix(request.prefix())),
        depth_(request.depth()) {
    if (depth_ == 0) depth_ = request.prefix().empty() ? usage::kDefaultDepth : 1;
  }

  absl::Status ScanKeys(const std::atomic<bool>& cancelled) {
    etcdserverpb::RangeRequest keys;
    keys.set_key(std::max(range_.begin, request_.from().key()));  // The permission covers only the prefix.
    keys.set_range_end(range_.unbounded ? std::string(1, '\0') : range_.end);
    CAIRN_ASSIGN_OR_RETURN(RangePiece piece, FirstPiece(keys, kSizesPageKeys, cancelled));
    const std::string scanned = piece.scanned;
    if (piece.collected > 0) {  // A paused cursor withholds its keys, so read again up to where it stopped.
      keys.set_range_end(scanned + '\0');
      CAIRN_ASSIGN_OR_RETURN(piece, FirstPiece(keys, KeyBudget::kUnlimited, cancelled));
    }
    CAIRN_ASSIGN_OR_RETURN(const std::string last_key, CountKeys(piece));
    if (piece.last && scanned.empty()) {
      ContinueAt({.main = kFirstRevision}, reader_.current_revision());
    } else {
      const bool full = !piece.last && !last_key.empty();
      page_.mutable_next()->set_key((full ? last_key : scanned) + '\0');
    }
    return absl::OkStatus();
  }

  absl::Status ScanHistory() {
    const cairn::v1::ScanPosition& position = request_.from();
    const Revision last = std::min(Revision{position.last_revision()}, reader_.current_revision());
    const RevisionId from =
        std::max(RevisionId{.main = Revision{position.revision()}, .sub = position.change()},
                 RevisionId{.main = Next(reader_.compacted_revision())});
    if (from.main > last) return absl::OkStatus();
    const absl::StatusOr<RevisionId> next = CountChanges(from, last);
    // After a concurrent compaction, the next page skips ahead.
    if (!next.ok() && next.status() != errors::Compacted()) return next.status();
    ContinueAt(next.value_or(from), last);
    return absl::OkStatus();
  }

  PrefixSizesResponse Finish() && { return std::move(page_); }

 private:
  // Returns a piece that is the last, or has passed at least one key.
  absl::StatusOr<RangePiece> FirstPiece(const etcdserverpb::RangeRequest& keys, std::uint64_t max_keys,
                                        const std::atomic<bool>& cancelled) {
    CAIRN_ASSIGN_OR_RETURN(const auto cursor, reader_.OpenRange(keys, {.cancelled = &cancelled}));
    while (true) {
      CAIRN_ASSIGN_OR_RETURN(RangePiece piece, cursor->Next({.bytes = kSizesPageBytes, .keys = max_keys}));
      if (piece.last || !piece.body.empty() || !piece.scanned.empty()) return piece;
    }
  }

  // Returns the last key.
  absl::StatusOr<std::string> CountKeys(const RangePiece& piece) {
    std::string encoded;
    for (const Bytes& part : piece.body) encoded += part.view;
    std::string_view last_key;
    for (wire::FieldReader fields(encoded); fields.Next();) {
      if (fields.field() != etcdserverpb::RangeResponse::kKvsFieldNumber) continue;
      const std::optional<KeyValueView> kv = DecodeKeyValue(fields.bytes());
      if (!kv) return absl::DataLossError("store: a record is not a key and value");
      last_key = kv->key;
      cairn::v1::PrefixSize& size = RowFor(kv->key);
      size.set_keys(size.keys() + 1);
      size.set_live_bytes(size.live_bytes() + fields.bytes().size());
    }
    return std::string(last_key);
  }

  // Each old version is counted at the change that replaced it. Returns where the next page starts.
  absl::StatusOr<RevisionId> CountChanges(RevisionId from, Revision last) {
    const HistoryLimits limits{
        .revisions = SIZE_MAX, .bytes = kSizesPageBytes, .revision_bytes = kSizesPageBytes, .last = last};
    CAIRN_ASSIGN_OR_RETURN(const HistoryChunk chunk, reader_.ReadHistory(from, &range_, limits));
    std::size_t counted = 0;
    for (const auto& revision : chunk.revisions) {
      for (const Event& event : revision->events) {
        if (counted >= kReplacedPageBytes) return event.id;
        CAIRN_ASSIGN_OR_RETURN(const std::size_t bytes, CountChange(event));
        counted += bytes;
      }
    }
    return chunk.next;
  }

  absl::StatusOr<std::size_t> CountChange(const Event& event) {
    if (!event.previous) return std::size_t{0};
    // Next(), so that a version written in this same revision is found too.
    CAIRN_ASSIGN_OR_RETURN(const auto replaced, reader_.RecordBefore(Next(event.id.main), *event.previous));
    const std::size_t bytes = (replaced ? replaced->size() : 0) + (event.deletion ? event.record.size() : 0);
    cairn::v1::PrefixSize& size = RowFor(event.key);
    size.set_history_bytes(size.history_bytes() + bytes);
    return bytes;
  }

  void ContinueAt(RevisionId next, Revision last) {
    if (next.main > last) return;
    page_.mutable_next()->set_revision(next.main.value());
    page_.mutable_next()->set_change(static_cast<std::uint32_t>(next.sub));
    page_.mutable_next()->set_last_revision(last.value());
  }

  cairn::v1::PrefixSize& RowFor(std::string_view key) {
    const std::string_view prefix = usage::PrefixOf(key, request_.prefix().size(), depth_);
    if (const auto found = rows_.find(prefix); found != rows_.end()) return *found->second;
    cairn::v1::PrefixSize& size = *page_.add_sizes();
    size.set_prefix(std::string(prefix));
    rows_.emplace(size.prefix(), &size);
    return size;
  }

  Reader& reader_;
  const PrefixSizesRequest& request_;
  const KeyRange range_;
  std::size_t depth_;
  PrefixSizesResponse page_;
  std::unordered_map<std::string_view, cairn::v1::PrefixSize*> rows_;  // Points into `page_`.
};

}  // namespace

absl::StatusOr<PrefixSizesResponse> ReadPrefixSizes(Reader& reader, const PrefixSizesRequest& request,
                                                    const std::atomic<bool>& cancelled) {
  SizesPage page(reader, request);
  CAIRN_RETURN_IF_ERROR(request.from().revision() > 0 ? page.ScanHistory() : page.ScanKeys(cancelled));
  return std::move(page).Finish();
}

cairn::v1::StoreSpace DescribeStoreSpace(const api::Backend& backend) {
  const Reader::Sizes sizes = backend.deps.reader.sizes();
  cairn::v1::StoreSpace space;
  space.set_bytes(sizes.allocated);
  space.set_dead_bytes(sizes.allocated - std::min(sizes.allocated, sizes.in_use));
  space.set_pinned_bytes(std::min(sizes.pinned, space.dead_bytes()));
  space.set_pinned_by_archive(space.pinned_bytes() > 0 && backend.deps.maintenance.archive_pins_history());
  return space;
}

namespace {

constexpr char kPrefixSizesPath[] = "/cairn.v1.Space/PrefixSizes";

api::Task ServePrefixSizes(api::UnaryCall& call) {
  CAIRN_ASSIGN_OR_RETURN(const auto* request, call.Parse<PrefixSizesRequest>());
  if (call.backend().IsUninitialized()) return errors::NoLeader();
  CAIRN_RETURN_IF_ERROR(call.Authorize([request](const auth::Rights& rights) {
    return rights.Allows(auth::Access::kRead, KeyRange::FromPrefix(request->prefix()));
  }));
  const auto read = [request, &call](api::Backend& backend) -> absl::StatusOr<KvResult> {
    PrefixSizesRequest visible = *request;
    const Revision hidden =
        api::HiddenThrough(backend, call.caller(), KeyRange::FromPrefix(request->prefix()));
    if (const Revision from{visible.from().revision()}; from > Revision{0} && from <= hidden) {
      visible.mutable_from()->set_revision(Next(hidden).value());
      visible.mutable_from()->clear_change();
    }
    CAIRN_ASSIGN_OR_RETURN(auto page, ReadPrefixSizes(backend.deps.reader, visible, call.cancelled()));
    if (!page.has_next()) *page.mutable_store() = DescribeStoreSpace(backend);
    return api::ResultOf(page, backend.deps.reader.current_revision());
  };
  return api::RespondFromWorker(call, call.backend().range_worker, read);
}

constexpr std::size_t kScannedPrefixes = 4096;
constexpr std::size_t kReportedPrefixes = 3;
// A result lasts this many times as long as its scan, because an open status page asks all the time.
constexpr int kScanPauseFactor = 50;

}  // namespace

void AddPrefixSizesMethod(api::MethodTable& methods) {
  methods.Add({.path = kPrefixSizesPath,
               .access = api::AccessLevel::kPermission,
               .needs = api::Needs::kKeys,
               .json = {"cairn/prefix-sizes"},
               .keys = api::KeysIn<PrefixSizesRequest>(
                   [](const auto& r, api::KeyFinder& keys) { keys.AddPrefix("list", r.prefix()); }),
               .reads = true,
               .allowed_on_learner = true,
               .slow = true,
               .reports_key = true,
               .unary = ServePrefixSizes});
}

cairn::v1::SizeReport SizeScan::Get(std::chrono::steady_clock::time_point deadline) {
  if (!backend_.CheckServes(*backend_.methods.Find(kPrefixSizesPath)).ok()) return {};
  const auto now = std::chrono::steady_clock::now();
  const absl::MutexLock lock(&mu_);
  if (idle_ && now >= expires_ && worker_.Run([this] { Scan(); })) {
    idle_ = false;
    report_.Clear();
    mu_.AwaitWithTimeout(absl::Condition(&idle_), absl::FromChrono(deadline - now));
  }
  return report_;
}

void SizeScan::Scan() {
  const auto began = std::chrono::steady_clock::now();
  usage::SizeTable table(kScannedPrefixes);
  cairn::v1::PrefixSizesRequest request;
  for (bool more = true; more && !backend_.draining.load();) {
    const auto page = ReadPrefixSizes(backend_.deps.reader, request, backend_.draining);
    if (!page.ok())
      break;  // The report stays unfinished, and refers to `cairnctl du`, which shows the error.
    for (const cairn::v1::PrefixSize& size : page->sizes()) table.Add(size);
    more = page->has_next();
    *request.mutable_from() = page->next();
    const absl::MutexLock lock(&mu_);
    report_ = table.Largest(kReportedPrefixes);
    report_.set_unfinished(more);
  }
  const absl::MutexLock lock(&mu_);
  idle_ = true;
  expires_ = began + kScanPauseFactor * (std::chrono::steady_clock::now() - began);
}

}  // namespace cairn::kv::diagnosis

#include "kv/feature/recovery/archive/format.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>

#include "kv/model/key_value.h"
#include "kv/model/stamp.h"
#include "raft/base/byte_order.h"
#include "raft/base/checksum.h"
#include "raft/base/status.h"

namespace cairn::kv::recovery::archive {
namespace {

constexpr std::string_view kFrameMagic = "cairnarc";
constexpr std::uint64_t kFrameVersion = 1;
constexpr std::size_t kFrameHeadBytes = 16;
constexpr std::size_t kFrameChecksumBytes = 8;
// Leaves space for sums.
constexpr std::int64_t kMaxArchivedRevision = INT64_MAX / 4 * 3;

absl::Status TakeFrame(std::string_view& bytes, google::protobuf::MessageLite& message) {
  if (bytes.size() < kFrameHeadBytes) return absl::DataLossError("it is truncated");
  if (!bytes.starts_with(kFrameMagic)) return absl::DataLossError("it is not an object of an archive");
  const std::size_t length = FromLittleEndian(bytes.substr(12, 4));
  const std::size_t end = kFrameHeadBytes + length;
  if (length > kMaxObjectBytes || bytes.size() < end + kFrameChecksumBytes)
    return absl::DataLossError("it is truncated");
  if (Checksum(bytes.substr(0, end)) != FromLittleEndian(bytes.substr(end, kFrameChecksumBytes)))
    return absl::DataLossError("its checksum does not match");
  if (const std::uint64_t version = FromLittleEndian(bytes.substr(8, 4)); version != kFrameVersion) {
    return absl::FailedPreconditionError(
        fmt::format("it has format {} and this program reads {}: use a newer one", version, kFrameVersion));
  }
  if (!message.ParseFromArray(&bytes[kFrameHeadBytes], static_cast<int>(length)))
    return absl::DataLossError("it cannot be decoded");
  bytes.remove_prefix(end + kFrameChecksumBytes);
  return absl::OkStatus();
}

template <typename Message>
bool HasValidMoment(const Message& message) {
  return message.revision() > 0 && message.revision() <= kMaxArchivedRevision && message.time() >= 0 &&
         message.time() <= kMaxWallTime.value();
}

bool IsValidMs(std::int64_t ms) { return ms >= 0 && ms <= kMaxWallTime.value(); }

bool IsValidPeriod(const pb::ClockPeriod& period) {
  return HasValidMoment(period.first()) && HasValidMoment(period.last());
}

// Callers compare the name that the number gives, so errors need no report.
std::uint64_t NumberInName(std::string_view digits, int base) {
  std::uint64_t value = 0;
  std::from_chars(digits.data(), digits.data() + digits.size(), value, base);
  return value;
}

bool IsValidSpan(const pb::Span& span) {
  return HasValidMoment(span.end()) && span.first_segment() <= span.end().segment() &&
         std::ranges::all_of(span.bases(), [&](const pb::Base& base) {
           const pb::Position& at = base.position();
           return HasValidMoment(at) && HasValidMoment(base.listed()) && IsValidMs(base.age()) &&
                  at.revision() <= span.end().revision() && at.segment() >= span.first_segment() &&
                  at.segment() <= span.end().segment();
         });
}

bool IsValidRecord(const pb::Record& record) {
  if (!HasValidMoment(record)) return false;
  if (IsRow(record)) return true;
  const std::optional<KeyValueView> kv = DecodeKeyValue(record.key_value());
  return kv && !kv->key.empty() && kv->mod.value() == record.revision() &&
         (kv->version > 0 || (kv->version == 0 && record.replaces() != 0));
}

}  // namespace

std::string EncodeFrame(const google::protobuf::MessageLite& message) {
  const std::size_t length = message.ByteSizeLong();
  std::string frame = std::string(kFrameMagic) + LittleEndian(kFrameVersion, 4) + LittleEndian(length, 4);
  frame.reserve(kFrameHeadBytes + length + kFrameChecksumBytes);
  message.AppendToString(&frame);
  frame += LittleEndian(Checksum(frame), kFrameChecksumBytes);
  return frame;
}

absl::StatusOr<pb::Manifest> DecodeManifest(std::string_view bytes) {
  pb::Manifest manifest;
  CAIRN_RETURN_IF_ERROR(TakeFrame(bytes, manifest));
  const auto& spans = manifest.spans();
  const auto has_base = [](const pb::Span& span) { return !span.bases().empty(); };
  if (!bytes.empty() || manifest.runs().empty() || spans.empty() || !IsValidMs(manifest.age()) ||
      !std::ranges::all_of(manifest.periods(), IsValidPeriod) || !std::ranges::all_of(spans, IsValidSpan) ||
      !std::all_of(spans.begin(), spans.end() - 1, has_base) ||
      !std::ranges::is_sorted(manifest.runs(), {}, &pb::Run::first_segment)) {
    return absl::DataLossError("it is not a consistent manifest");
  }
  return manifest;
}

absl::StatusOr<std::vector<pb::Segment>> DecodeSegments(std::string_view bytes) {
  std::vector<pb::Segment> segments;
  while (segments.empty() || !bytes.empty()) {
    pb::Segment& segment = segments.emplace_back();
    CAIRN_RETURN_IF_ERROR(TakeFrame(bytes, segment));
    if (!std::ranges::all_of(segment.records(), IsValidRecord) || !IsValidMs(segment.observed()) ||
        (segment.has_start() && !HasValidMoment(segment.start())) ||
        (segment.has_end() && !HasValidMoment(segment.end()))) {
      return absl::DataLossError("it has an invalid record");
    }
  }
  return segments;
}

std::uint64_t RunOfSegment(const pb::Manifest& manifest, std::uint64_t number) {
  const auto after = std::ranges::upper_bound(manifest.runs(), number, {}, &pb::Run::first_segment);
  return after == manifest.runs().begin() ? 0 : (after - 1)->id();
}

std::string ManifestPrefix(std::uint64_t cluster) {
  return fmt::format("{}{:016x}-", kManifestFolder, cluster);
}

std::string ManifestName(const pb::Manifest& manifest, std::uint64_t version) {
  return fmt::format("{}{:016x}-{:016x}-{}", ManifestPrefix(manifest.cluster()), manifest.history(),
                     LastRun(manifest).id(), version % 2);
}

std::string ManifestCopyName(const pb::Manifest& manifest) {
  return HistoryFolder(manifest.history()) + ManifestName(manifest, 0);
}

std::optional<std::uint64_t> ParseHistoryId(std::string_view text) {
  const std::uint64_t history = NumberInName(text, 16);
  return fmt::format("{:016x}", history) == text ? std::optional(history) : std::nullopt;
}

std::optional<std::uint64_t> HistoryOfManifest(std::string_view name) {
  name.remove_prefix(name.find('-') + 1);
  return ParseHistoryId(name.substr(0, name.find('-')));
}

std::string HistoryFolder(std::uint64_t history) { return fmt::format("{:016x}/", history); }
std::string BaseFolder(std::uint64_t history) { return HistoryFolder(history) + "bases/"; }
std::string ChangesFolder(std::uint64_t history) { return HistoryFolder(history) + "changes/"; }

std::string BaseName(std::uint64_t history, const pb::Base& base) {
  return fmt::format("{}{:020}-{:016x}.db", BaseFolder(history), base.position().index(), base.id());
}

std::optional<pb::Base> ParseBaseName(std::uint64_t history, std::string_view name) {
  const std::string_view file = name.substr(name.rfind('/') + 1);
  if (file.size() != 40) return std::nullopt;
  pb::Base base;
  base.mutable_position()->set_index(NumberInName(file.substr(0, 20), 10));
  base.set_id(NumberInName(file.substr(21, 16), 16));
  return BaseName(history, base) == name ? std::optional(base) : std::nullopt;
}

std::string SegmentRange::Name(std::uint64_t history) const {
  return fmt::format("{}{:08}/{:012}-{:012}-{:016x}", ChangesFolder(history), first / 10'000, first, last,
                     run);
}

std::optional<SegmentRange> SegmentRange::Parse(std::uint64_t history, std::string_view name) {
  const std::string_view file = name.substr(name.rfind('/') + 1);
  if (file.size() != 42) return std::nullopt;
  const SegmentRange range{.run = NumberInName(file.substr(26), 16),
                           .first = NumberInName(file.substr(0, 12), 10),
                           .last = NumberInName(file.substr(13, 12), 10)};
  if (range.first > range.last || range.Name(history) != name) return std::nullopt;
  return range;
}

absl::Status ObjectError(const std::string& name, const absl::Status& error) {
  if (absl::IsNotFound(error)) return absl::DataLossError(name + " is missing");
  if (MessageOf(error).find(name) != std::string_view::npos) return error;
  return Annotate(error, absl::IsDataLoss(error) ? name + " is damaged" : name);
}

}  // namespace cairn::kv::recovery::archive

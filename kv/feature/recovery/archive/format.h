#pragma once

#include <absl/status/statusor.h>

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cairn/archive.pb.h"
#include "kv/model/key_value.h"

// The names and encodings of an archive's objects. See docs/formats/archive.md. Pure functions.
namespace cairn::kv::recovery::archive {

namespace pb = kv::archive::pb;

// A segment ends after the record that takes it to this size.
inline constexpr std::size_t kSegmentBytes = 4 << 20;
inline constexpr std::size_t kMaxObjectBytes = 1 << 30;  // Except for bases.

std::string EncodeFrame(const google::protobuf::MessageLite& message);

// DataLoss: damaged or inconsistent. FailedPrecondition: a newer format.
absl::StatusOr<pb::Manifest> DecodeManifest(std::string_view bytes);
absl::StatusOr<std::vector<pb::Segment>> DecodeSegments(std::string_view bytes);

// These functions require a manifest with a run and a span, as every decoded one is.
inline const pb::Run& LastRun(const pb::Manifest& manifest) { return *manifest.runs().rbegin(); }
inline const pb::Span& LastSpan(const pb::Manifest& manifest) { return *manifest.spans().rbegin(); }
inline const pb::Position& EndOf(const pb::Manifest& manifest) { return LastSpan(manifest).end(); }
std::uint64_t RunOfSegment(const pb::Manifest& manifest, std::uint64_t number);

inline bool IsRow(const pb::Record& record) { return record.key_value().empty(); }
inline KeyValueView KeyValueOf(const pb::Record& record) {
  return DecodeKeyValue(record.key_value()).value_or(KeyValueView());
}

inline constexpr std::string_view kManifestFolder = "manifests/";
std::string ManifestPrefix(std::uint64_t cluster);
// Versions alternate between two objects, so that damage to one loses only the last upload.
std::string ManifestName(const pb::Manifest& manifest, std::uint64_t version);
// A copy in the history's folder. It is renewed when more than the end changes, and after this many versions.
inline constexpr std::uint64_t kVersionsPerCopy = 128;
std::string ManifestCopyName(const pb::Manifest& manifest);
std::optional<std::uint64_t> HistoryOfManifest(std::string_view name);  // Also of a copy.
std::string HistoryFolder(std::uint64_t history);
std::optional<std::uint64_t> ParseHistoryId(std::string_view text);
std::string BaseFolder(std::uint64_t history);
std::string BaseName(std::uint64_t history, const pb::Base& base);
// The result has only its ID and log index.
std::optional<pb::Base> ParseBaseName(std::uint64_t history, std::string_view name);
std::string ChangesFolder(std::uint64_t history);

// The name of an object with consecutive segments of one run.
struct SegmentRange {
  std::uint64_t run = 0;
  std::uint64_t first = 0;
  std::uint64_t last = 0;

  [[nodiscard]] std::string Name(std::uint64_t history) const;
  static std::optional<SegmentRange> Parse(std::uint64_t history, std::string_view name);
};

// Adds the object's name to an error. A missing object becomes DataLoss.
absl::Status ObjectError(const std::string& name, const absl::Status& error);

}  // namespace cairn::kv::recovery::archive

#include "kv/feature/recovery/objects/object_store.h"

#include <absl/strings/cord.h>

#include <utility>

namespace cairn::kv::recovery {
namespace {

constexpr absl::string_view kColdMark = "cairn/cold-object";

class RangeObjectReader final : public ObjectReader {
 public:
  RangeObjectReader(std::string name, FetchRange fetch, ObjectRange first)
      : name_(std::move(name)), fetch_(std::move(fetch)), range_(std::move(first)) {}

  absl::StatusOr<std::string> Next() override {
    if (range_.bytes.empty() && offset_ < range_.object_bytes) {
      CAIRN_ASSIGN_OR_RETURN(ObjectRange next, fetch_(offset_));
      if (next.version != range_.version || next.object_bytes != range_.object_bytes || next.bytes.empty())
        return absl::AbortedError(name_ + " was replaced during the read");
      range_ = std::move(next);
    }
    offset_ += range_.bytes.size();
    return std::exchange(range_.bytes, {});
  }

 private:
  const std::string name_;
  const FetchRange fetch_;
  ObjectRange range_;
  std::uint64_t offset_ = 0;
};

}  // namespace

absl::Status ColdObjectError(std::string_view message) {
  absl::Status status =
      absl::PermissionDeniedError(std::string(message) + " (restore the object from cold storage first)");
  status.SetPayload(kColdMark, absl::Cord());
  return status;
}

bool IsColdObject(const absl::Status& status) { return status.GetPayload(kColdMark).has_value(); }

absl::StatusOr<std::unique_ptr<ObjectReader>> ReadInRanges(std::string name, FetchRange fetch) {
  CAIRN_ASSIGN_OR_RETURN(ObjectRange first, fetch(0));
  return std::make_unique<RangeObjectReader>(std::move(name), std::move(fetch), std::move(first));
}

}  // namespace cairn::kv::recovery

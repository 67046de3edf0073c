#include "raft/base/space_need.h"

#include <atomic>
#include <utility>

namespace cairn::files {
namespace {

std::atomic<std::unique_ptr<Remedy> (*)()> make_remedy = nullptr;
thread_local std::optional<Need> need_of_this_thread;

}  // namespace

ScopedNeed::ScopedNeed(Need need) : outer_(std::exchange(need_of_this_thread, need)) {}
ScopedNeed::~ScopedNeed() { need_of_this_thread = outer_; }

void SetRemedy(std::unique_ptr<Remedy> (*make)()) { make_remedy = make; }

Attempts::~Attempts() {
  const int error = errno;
  remedy_.reset();
  errno = error;
}

bool Attempts::Again(int error) {
  const Need need = need_of_this_thread.value_or(usual_);
  bool again = error == EINTR;
  if (const auto make = make_remedy.load(); make != nullptr && LacksSpace(error) && need != Need::kOptional) {
    if (remedy_ == nullptr) remedy_ = make();
    again = remedy_->Try(path_, bytes_, need, error);
  }
  errno = error;
  return again;
}

}  // namespace cairn::files

#include "jepsen/checker/queue.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <string_view>

namespace cairn::jepsen {
namespace {

using QueueCall = QueueOperation::Kind;

// The operations on equal elements.
struct QueueElement {
  std::vector<const Call*> put;    // Enqueues that may have taken effect.
  std::vector<const Call*> taken;  // Completed dequeues.
};

class QueueChecker {
 public:
  explicit QueueChecker(Analysis& analysis) : analysis_(analysis) {}

  void Add(const QueueOperation& operation) {
    const Call& call = operation.call;
    if (call.outcome == CallOutcome::kFail) return;
    if (operation.kind == QueueCall::kDequeue && !call.ok()) ++unknown_dequeues_;
    if (operation.kind == QueueCall::kDrain && !call.ok()) has_unknown_drain_ = true;
    if (operation.kind == QueueCall::kDrain && call.ok()) last_drain_ = std::max(last_drain_, call.start);
    for (const std::string& name : operation.elements) {
      QueueElement& element = elements_[name];
      if (operation.kind == QueueCall::kEnqueue) {
        element.put.push_back(&call);
      } else if (call.ok()) {
        element.taken.push_back(&call);
      }
    }
  }

  void Check() {
    std::size_t lost = 0;
    const Call* example = nullptr;
    std::string_view missing;
    for (auto& [name, element] : elements_) {
      CheckTaken(name, element);
      const auto there = std::ranges::count_if(
          element.put, [this](const Call* call) { return call->ok() && call->end < last_drain_; });
      if (static_cast<std::size_t>(there) <= element.taken.size()) continue;
      lost += static_cast<std::size_t>(there) - element.taken.size();
      example = element.put.front();
      missing = name;
    }
    if (lost <= unknown_dequeues_ || has_unknown_drain_) return;
    Report(
        "lost element", *example,
        fmt::format(
            "{} enqueued {}, which was never dequeued: {} elements are missing, and {} operations of unknown "
            "outcome may have taken one",
            Describe(*example), missing, lost, unknown_dequeues_));
  }

 private:
  // Matches dequeues to enqueues in time order: an earlier dequeue needs an earlier enqueue.
  void CheckTaken(std::string_view name, QueueElement& element) {
    std::ranges::sort(element.put, {}, &Call::start);
    std::ranges::sort(element.taken, {}, &Call::end);
    for (std::size_t i = 0; i < element.taken.size(); ++i) {
      const Call& taken = *element.taken[i];
      if (element.put.empty()) {
        Report("unknown element", taken,
               fmt::format("{} dequeued {}, which was never enqueued", Describe(taken), name));
      } else if (i >= element.put.size()) {
        Report("duplicate dequeue", taken,
               fmt::format("{} dequeued {} more often than it was enqueued", Describe(taken), name));
      } else if (element.put[i]->start > taken.end) {
        Report("order", taken,
               fmt::format("{} dequeued {} before {} enqueued it", Describe(taken), name,
                           Describe(*element.put[i])));
      }
    }
  }

  void Report(std::string rule, const Call& call, std::string reason) {
    analysis_.Add({.rule = std::move(rule), .reason = std::move(reason), .operations = {call.operation}});
  }

  Analysis& analysis_;
  std::map<std::string_view, QueueElement> elements_;
  std::size_t unknown_dequeues_ = 0;
  bool has_unknown_drain_ = false;  // A drain of unknown outcome may have taken everything.
  std::int64_t last_drain_ = -1;    // Invocation time.
};

}  // namespace

Analysis CheckQueues(std::span<const QueueOperation> history) {
  Analysis analysis;
  std::map<std::string_view, QueueChecker> queues;
  for (const QueueOperation& operation : history) {
    queues.try_emplace(operation.queue, analysis).first->second.Add(operation);
  }
  for (auto& [name, queue] : queues) queue.Check();
  return analysis;
}

}  // namespace cairn::jepsen

#include "jepsen/report/error_texts.h"

#include <algorithm>

#include "jepsen/report/format.h"

namespace cairn::jepsen::report {
namespace {

constexpr std::string_view kOthers = "other errors";
constexpr std::size_t kMaxErrorBytes = 300;

bool IsDigit(char letter) { return letter >= '0' && letter <= '9'; }

}  // namespace

void ErrorTexts::Add(std::string_view text, Nanoseconds at) {
  shape_.clear();
  for (const char letter : text) {
    if (!IsDigit(letter)) {
      shape_ += letter;
    } else if (!shape_.ends_with('0')) {
      shape_ += '0';
    }
  }
  auto known = by_shape_.find(shape_);
  if (known == by_shape_.end()) {
    if (by_shape_.size() >= kMaxDistinct) text = shape_ = kOthers;
    known = by_shape_
                .try_emplace(
                    shape_,
                    ErrorText{.text = Truncate(std::string(text), kMaxErrorBytes), .times = 0, .first = at})
                .first;
  }
  ++known->second.times;
  known->second.first = std::min(known->second.first, at);
}

std::vector<ErrorText> ErrorTexts::Sorted() const {
  std::vector<ErrorText> sorted;
  for (const auto& [shape, error] : by_shape_) sorted.push_back(error);
  std::stable_sort(sorted.begin(), sorted.end(),
                   [](const ErrorText& a, const ErrorText& b) { return a.times > b.times; });
  return sorted;
}

}  // namespace cairn::jepsen::report

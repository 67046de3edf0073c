#include "jepsen/checker/linearizability/describe.h"

#include <fmt/format.h>

#include <algorithm>
#include <cctype>

namespace cairn::jepsen {
namespace {

constexpr std::size_t kLongest = 60;

std::string DescribeCall(const KeyOperation& operation, const TextPool& texts) {
  const std::string key = operation.key == kNoText ? "" : texts.TextOf(operation.key);
  const std::string name = key.empty() ? "" : " " + NameOf(operation.key, texts);
  const std::string value = NameOf(operation.value, texts);
  switch (operation.call) {
    case KeyCall::kGet:
      return fmt::format("get{}: {}", name, value);
    case KeyCall::kPut:
      return fmt::format("put{} {}", name, value);
    case KeyCall::kCas:
      return fmt::format("cas{} from {} to {}{}", name, NameOf(operation.from, texts), value,
                         operation.known && !operation.applied ? ": refused" : "");
    case KeyCall::kDelete:
      return fmt::format("delete{}{}", name, operation.known && !operation.applied ? ": nothing there" : "");
    case KeyCall::kAppend:
      break;
  }
  return fmt::format("append{} {}", name, value);
}

}  // namespace

std::string NameOf(TextId value, const TextPool& texts) {
  if (value == kNoText) return "nothing";
  if (value == kOtherText) return "something else";
  std::string text = texts.TextOf(value);
  const bool plain = !text.empty() && std::all_of(text.begin(), text.end(),
                                                  [](unsigned char c) { return std::isgraph(c) != 0; });
  if (text.size() > kLongest) text.replace(kLongest, std::string::npos, "...");
  return plain ? text : "\"" + text + "\"";
}

std::string Describe(const KeyOperation& operation, const TextPool& texts) {
  const std::string revision =
      operation.revision == 0 ? "" : fmt::format(", at revision {}", operation.revision);
  return fmt::format("process {} ({}{})", operation.process, DescribeCall(operation, texts), revision);
}

}  // namespace cairn::jepsen

#include "kv/config/yaml_document.h"

#include <absl/strings/ascii.h>
#include <absl/strings/match.h>
#include <absl/strings/str_replace.h>
#include <absl/strings/str_split.h>
#include <fmt/format.h>
#include <yaml-cpp/depthguard.h>
#include <yaml-cpp/eventhandler.h>
#include <yaml-cpp/yaml.h>

#include <algorithm>
#include <map>
#include <sstream>
#include <utility>

#include "raft/base/saved_text.h"
#include "raft/base/status.h"

namespace cairn::kv {
namespace {

// yaml-cpp ends its input at U+0004, reads U+0000 as an escape, and skips unknown directives.
absl::Status CheckYamlLines(const std::string& text) {
  int number = 0;
  for (const absl::string_view line : absl::StrSplit(text, '\n')) {
    ++number;
    for (const char c : line) {
      const auto byte = static_cast<unsigned char>(c);
      if (absl::ascii_iscntrl(byte) && c != '\t')
        return ErrorInLine(number, fmt::format("the control character 0x{:02x} is not allowed", byte));
    }
    if (absl::StartsWith(line, "%") && !absl::StartsWith(line, "%YAML ") && !absl::StartsWith(line, "%TAG "))
      return ErrorInLine(number, "stray '%'; a comment begins with '#'");
  }
  return absl::OkStatus();
}

// The parser's own messages, such as "illegal map value", do not name these common causes.
std::string_view YamlErrorHint(const std::string& text, int line_number) {
  const std::vector<absl::string_view> lines = absl::StrSplit(text, '\n');
  const absl::string_view line = lines[static_cast<std::size_t>(line_number - 1)];
  if (absl::StartsWith(line, "\t")) return "; indent with spaces, not tabs";
  if (absl::StrContains(text, "\u00a0")) return "; the file has a no-break space";
  if (absl::StartsWith(line, "```")) return "; remove the Markdown fence";
  if (absl::StartsWith(text, "//") || absl::StrContains(text, "\n//")) return "; a comment begins with '#'";
  return "";
}

constexpr char kNoColon[] = "expected 'key: value', with a space after the colon";

// Builds the first document, and rejects content in later ones. An exception is the only way to stop the
// parser, so errors are yaml-cpp's own.
class YamlBuilder final : public YAML::EventHandler {
 public:
  [[nodiscard]] std::shared_ptr<const YamlNode> root() const { return root_; }
  [[nodiscard]] int last_line() const { return last_line_; }  // The line of the last node read.

  void OnDocumentStart(const YAML::Mark& mark) override {
    // The parser reports an empty document for a token that it cannot use, and does not advance.
    if (mark.pos == std::exchange(document_start_, mark.pos)) Reject(mark, "stray character");
    ++documents_;
  }
  void OnDocumentEnd() override {
    if (!unused_empty_anchors_.empty())
      Reject(unused_empty_anchors_.begin()->second,
             "'&' makes the value an anchor; quote it or remove the '&'");
  }

  void OnNull(const YAML::Mark& mark, YAML::anchor_t anchor) override {
    if (documents_ > 1) return;
    // For a word without a colon, the parser reports a null value at the position of the key.
    if (AtBlockValue() && mark.pos <= open_.back().last_item.pos) Reject(mark, kNoColon);
    if (anchor != YAML::NullAnchor) unused_empty_anchors_[anchor] = mark;
    Begin(YamlNode::Kind::kNull, mark, "", anchor);
    End();
  }

  void OnAlias(const YAML::Mark& mark, YAML::anchor_t anchor) override {
    const auto target = anchors_.find(anchor);
    if (target == anchors_.end()) Reject(mark, "an alias that contains itself");
    unused_empty_anchors_.erase(anchor);
    CountRepeated(mark, target->second.bytes);
    Add(target->second, mark);
  }

  void OnScalar(const YAML::Mark& mark, const std::string& tag, YAML::anchor_t anchor,
                const std::string& value) override {
    // After a key without a value, the parser would read a word without a colon as that value.
    if (AtBlockValue() && mark.column <= open_.back().last_item.column) Reject(mark, kNoColon);
    if (value.empty() && tag.size() > 1 && tag.front() == '!')
      Reject(mark, "'!' makes the value a tag; quote it or remove the '!'");
    Begin(YamlNode::Kind::kScalar, mark, tag, anchor);
    open_.back().node->text = value;
    open_.back().bytes += value.size();
    End();
  }

  void OnSequenceStart(const YAML::Mark& mark, const std::string& tag, YAML::anchor_t anchor,
                       YAML::EmitterStyle::value /*style*/) override {
    Begin(YamlNode::Kind::kList, mark, tag, anchor);
  }
  void OnSequenceEnd() override { End(); }

  void OnMapStart(const YAML::Mark& mark, const std::string& tag, YAML::anchor_t anchor,
                  YAML::EmitterStyle::value style) override {
    Begin(YamlNode::Kind::kMapping, mark, tag, anchor);
    open_.back().block_mapping = style == YAML::EmitterStyle::Block;
  }
  void OnMapEnd() override { End(); }

 private:
  struct Complete {
    std::shared_ptr<const YamlNode> node;
    std::size_t bytes = 0;  // The size with aliases expanded, plus one per node.
  };
  struct Open {
    std::shared_ptr<YamlNode> node;
    YAML::Mark mark;
    YAML::anchor_t anchor = YAML::NullAnchor;
    std::size_t bytes = 1;
    bool block_mapping = false;
    YAML::Mark last_item = {};
  };

  [[noreturn]] static void Reject(const YAML::Mark& mark, const std::string& cause) {
    throw YAML::ParserException(mark, cause);
  }

  [[nodiscard]] bool AtBlockValue() const {
    return !open_.empty() && open_.back().block_mapping && open_.back().node->items.size() % 2 == 1;
  }

  void CountRepeated(const YAML::Mark& mark, std::size_t bytes) {
    repeated_bytes_ += bytes;
    if (repeated_bytes_ > kMaxYamlBytes) Reject(mark, "aliases and tags expand to more than 1 MiB");
  }

  void Begin(YamlNode::Kind kind, const YAML::Mark& mark, const std::string& tag, YAML::anchor_t anchor) {
    if (documents_ > 1) {
      Reject(mark,
             "text after the end of the document; check the indentation, and remove any '---' or "
             "stray character before it");
    }
    last_line_ = mark.line + 1;
    if (tag.size() > 1) CountRepeated(mark, tag.size());  // Each use of a %TAG prefix copies it.
    open_.push_back({.node = std::make_shared<YamlNode>(YamlNode{.kind = kind, .line = mark.line + 1}),
                     .mark = mark,
                     .anchor = anchor});
  }

  void End() {
    const Open ended = std::move(open_.back());
    open_.pop_back();
    const Complete complete{.node = ended.node, .bytes = ended.bytes};
    if (ended.anchor != YAML::NullAnchor) anchors_[ended.anchor] = complete;
    Add(complete, ended.mark);
  }

  void Add(const Complete& item, const YAML::Mark& mark) {
    if (open_.empty()) {
      root_ = item.node;
      return;
    }
    open_.back().node->items.push_back(item.node);
    open_.back().bytes += item.bytes;
    open_.back().last_item = mark;
  }

  std::shared_ptr<const YamlNode> root_ = std::make_shared<YamlNode>();
  std::vector<Open> open_;  // Innermost last.
  std::map<YAML::anchor_t, Complete> anchors_;
  std::map<YAML::anchor_t, YAML::Mark> unused_empty_anchors_;
  std::size_t repeated_bytes_ = 0;
  int last_line_ = 1;
  int documents_ = 0;
  int document_start_ = -1;
};

}  // namespace

absl::Status ErrorInLine(int line, std::string_view cause) {
  return absl::InvalidArgumentError(fmt::format("line {}: {}", line, cause));
}

absl::StatusOr<std::shared_ptr<const YamlNode>> ParseYamlDocument(std::string_view bytes) {
  CAIRN_ASSIGN_OR_RETURN(std::string text, DecodeText(bytes));
  // The other line breaks of YAML 1.1, which etcd reads. For yaml-cpp a comment would continue after them.
  text = absl::StrReplaceAll(text, {{"\xc2\x85", "\n"}, {"\u2028", "\n"}, {"\u2029", "\n"}});
  absl::StripTrailingAsciiWhitespace(&text);
  CAIRN_RETURN_IF_ERROR(CheckYamlLines(text));
  const int last_line = static_cast<int>(std::ranges::count(text, '\n')) + 1;
  YamlBuilder builder;
  try {
    // The byte order mark turns off the parser's detection of encodings. Without the end marker, yaml-cpp 0.7
    // misses some unclosed quotes.
    std::istringstream stream(kByteOrderMark + text + "\n...\n");
    YAML::Parser parser(stream);
    while (parser.HandleNextDocument(builder)) {
    }
    return builder.root();
  } catch (const YAML::DeepRecursion& error) {
    return ErrorInLine(error.mark.line + 1, "invalid YAML: nested too deeply");
  } catch (const YAML::Exception& error) {
    if (error.msg == YAML::ErrorMsg::DOC_IN_SCALAR)
      return ErrorInLine(builder.last_line(), "invalid YAML: a quote from here on is not closed");
    const int line = error.mark.is_null() ? last_line : std::clamp(error.mark.line + 1, 1, last_line);
    return ErrorInLine(line, fmt::format("invalid YAML: {}{}", error.msg, YamlErrorHint(text, line)));
  }
}

}  // namespace cairn::kv

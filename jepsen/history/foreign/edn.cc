#include "jepsen/history/foreign/edn.h"

namespace cairn::jepsen {
namespace {

constexpr std::string_view kSpace = " \t\r\n,";
constexpr std::string_view kEndsWord = " \t\r\n,()[]{}\";";

char Closing(char open) {
  if (open == '(') return ')';
  if (open == '[') return ']';
  return '}';
}

std::string EdnQuoted(std::string_view text) {
  std::string quoted = "\"";
  for (const char c : text) {
    if (c == '"' || c == '\\') quoted += '\\';
    if (c == '\n') {
      quoted += "\\n";
    } else if (c == '\r') {
      quoted += "\\r";
    } else {
      quoted += c;
    }
  }
  return quoted + '"';
}

}  // namespace

const EdnValue* EdnValue::Find(std::string_view keyword) const {
  if (kind != Kind::kMap) return nullptr;
  for (std::size_t i = 0; i + 1 < items.size(); i += 2) {
    if (items[i].kind == Kind::kKeyword && items[i].text == keyword) return &items[i + 1];
  }
  return nullptr;
}

bool EdnReader::EnterList() {
  if (!SkipSpace(0) || at_ == text_.size() || (text_[at_] != '[' && text_[at_] != '(')) return false;
  closes_ = Closing(text_[at_++]);
  return true;
}

bool EdnReader::Next(EdnValue& value) {
  if (!error_.empty() || !SkipSpace(0)) return false;
  CountLines();
  if (at_ == text_.size()) return closes_ == 0 ? false : Fail("the file ends before its list does");
  if (closes_ != 0 && text_[at_] == closes_) {
    ++at_;
    closes_ = 0;
    if (SkipSpace(0) && at_ != text_.size()) Fail("something follows the end of the list");
    CountLines();
    return false;
  }
  value = EdnValue();
  if (Read(value, 0)) return true;
  CountLines();
  return false;
}

void EdnReader::CountLines() {
  for (; counted_ < at_; ++counted_) line_ += text_[counted_] == '\n' ? 1 : 0;
}

bool EdnReader::SkipSpace(std::size_t depth) {
  while (true) {
    while (at_ < text_.size() && kSpace.contains(text_[at_])) ++at_;
    if (at_ < text_.size() && text_[at_] == ';') {
      while (at_ < text_.size() && text_[at_] != '\n') ++at_;
    } else if (text_.substr(at_, 2) == "#_") {  // Discards the next value.
      at_ += 2;
      EdnValue ignored;
      if (!Read(ignored, depth + 1)) return false;
    } else {
      return true;
    }
  }
}

bool EdnReader::Read(EdnValue& value, std::size_t depth) {
  if (depth > kMaxDepth) return Fail("lists are nested too deeply");
  if (!SkipSpace(depth)) return false;
  if (at_ == text_.size()) return Fail("the file ends in the middle of a value");
  const char c = text_[at_];
  switch (c) {
    case '(':
    case '[':
    case '{':
      ++at_;
      value.kind = c == '{' ? EdnValue::Kind::kMap : EdnValue::Kind::kList;
      if (!ReadItems(Closing(c), value.items, depth + 1)) return false;
      if (c == '{' && value.items.size() % 2 != 0) return Fail("a map has a key without a value");
      return true;
    case ')':
    case ']':
    case '}':
      return Fail("a bracket closes that was never opened");
    case '"':
      ++at_;
      value.kind = EdnValue::Kind::kText;
      return ReadString(value.text);
    case '#':
      ++at_;
      return ReadAfterHash(value, depth);
    case ':':
      ++at_;
      value.kind = EdnValue::Kind::kKeyword;
      ReadWord(value.text);
      return !value.text.empty() || Fail("a colon without a name");
    default:
      break;
  }
  ReadWord(value.text);
  value.kind = value.text == "nil" ? EdnValue::Kind::kNil : EdnValue::Kind::kAtom;
  return true;
}

bool EdnReader::ReadItems(char close, std::vector<EdnValue>& items, std::size_t depth) {
  while (true) {
    if (!SkipSpace(depth)) return false;
    if (at_ == text_.size()) return Fail("the file ends before a bracket closes");
    if (text_[at_] == close) {
      ++at_;
      return true;
    }
    if (!Read(items.emplace_back(), depth)) return false;
  }
}

bool EdnReader::ReadString(std::string& text) {
  constexpr std::string_view kLetters = "\"\\nrt";
  constexpr std::string_view kMeanings = "\"\\\n\r\t";
  while (at_ < text_.size()) {
    char c = text_[at_++];
    if (c == '"') return true;
    if (c == '\\') {
      if (at_ == text_.size()) break;
      const std::size_t which = kLetters.find(text_[at_]);
      // Other escapes, such as \u00e9, stay verbatim, since strings are only compared.
      if (which != std::string_view::npos) {
        c = kMeanings[which];
        ++at_;
      }
    }
    text += c;
  }
  return Fail("the file ends in the middle of a string");
}

void EdnReader::ReadWord(std::string& text) {
  const std::size_t begin = at_;
  // A character literal may be a delimiter: \(
  if (at_ < text_.size() && text_[at_] == '\\') at_ += 2;
  while (at_ < text_.size() && !kEndsWord.contains(text_[at_])) ++at_;
  at_ = at_ < text_.size() ? at_ : text_.size();
  text = text_.substr(begin, at_ - begin);
}

bool EdnReader::ReadAfterHash(EdnValue& value, std::size_t depth) {
  if (at_ < text_.size() && text_[at_] == '{') {
    ++at_;
    value.kind = EdnValue::Kind::kList;
    return ReadItems('}', value.items, depth + 1);
  }
  if (at_ < text_.size() && text_[at_] == '"') return Read(value, depth + 1);  // A regex.
  std::string tag;
  if (at_ < text_.size()) ReadWord(tag);
  if (tag.empty()) return Fail("a # without a tag");
  if (tag[0] == '#' || tag[0] == '\'') {  // ##Inf, or #'var.
    value.kind = EdnValue::Kind::kAtom;
    value.text = "#" + tag;
    return true;
  }
  return Read(value, depth + 1);
}

std::string ToEdn(const EdnValue& value) {
  switch (value.kind) {
    case EdnValue::Kind::kNil:
      return "nil";
    case EdnValue::Kind::kText:
      return EdnQuoted(value.text);
    case EdnValue::Kind::kKeyword:
      return ":" + value.text;
    case EdnValue::Kind::kAtom:
      return value.text;
    case EdnValue::Kind::kList:
    case EdnValue::Kind::kMap:
      break;
  }
  std::string text;
  for (const EdnValue& item : value.items) text += (text.empty() ? "" : " ") + ToEdn(item);
  return value.kind == EdnValue::Kind::kMap ? "{" + text + "}" : "[" + text + "]";
}

std::string TextOf(const EdnValue& value) { return value.items.empty() ? value.text : ToEdn(value); }

}  // namespace cairn::jepsen

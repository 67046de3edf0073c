#include "cmd/cairnctl/commands/kv/txn.h"

#include <absl/strings/ascii.h>
#include <fmt/format.h>
#include <unistd.h>

#include <charconv>
#include <string>

#include "cmd/cairnctl/cli/command.h"
#include "cmd/cairnctl/cli/exit_code.h"
#include "cmd/cairnctl/cli/input_limits.h"
#include "cmd/cairnctl/cli/line_reader.h"
#include "cmd/cairnctl/commands/kv/requests.h"
#include "cmd/cairnctl/output/go_text.h"
#include "kv/config/settings_text.h"
#include "raft/base/status.h"

namespace cairn::ctl {
namespace {

// Takes a quoted string off the front of `text`.
bool TakeQuoted(std::string_view& text, std::string& value) {
  std::optional<Unquoted> quoted = Unquote(text);
  if (!quoted.has_value()) return false;
  value = std::move(quoted->bytes);
  text.remove_prefix(quoted->length);
  return true;
}

bool TakeSpaces(std::string_view& text) {
  const std::size_t before = text.size();
  while (!text.empty() && text.front() == ' ') text.remove_prefix(1);
  return text.size() < before;
}

// A comparison after its opening parenthesis: "key") operator "value".
struct ComparisonParts {
  std::string key;
  std::string op;
  std::string value;
  bool complete = false;
};

ComparisonParts Split(std::string_view text) {
  ComparisonParts parts;
  if (!TakeQuoted(text, parts.key)) return parts;
  if (!text.starts_with(')')) return parts;
  text.remove_prefix(1);
  if (!TakeSpaces(text)) return parts;
  const std::size_t end = std::min(text.find(' '), text.size());
  parts.op = text.substr(0, end);
  text.remove_prefix(end);
  if (!TakeSpaces(text)) return parts;
  parts.complete = TakeQuoted(text, parts.value) && kv::TrimSpace(text).empty();
  return parts;
}

std::optional<pb::Compare::CompareResult> Operator(std::string_view op) {
  if (op == "=") return pb::Compare::EQUAL;
  if (op == "!=") return pb::Compare::NOT_EQUAL;
  if (op == ">") return pb::Compare::GREATER;
  if (op == "<") return pb::Compare::LESS;
  return std::nullopt;
}

std::optional<std::int64_t> Number(std::string_view text, int base) {
  std::int64_t value = 0;
  if (text.starts_with('+')) text.remove_prefix(1);
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value, base);
  if (error != std::errc() || end != text.data() + text.size()) return std::nullopt;
  return value;
}

enum class SetTargetResult { kDone, kUnknownTarget, kBadNumber };
SetTargetResult SetTarget(std::string_view target, const std::string& value, pb::Compare& compare) {
  if (target == "val" || target == "value") {
    compare.set_target(pb::Compare::VALUE);
    compare.set_value(value);
    return SetTargetResult::kDone;
  }
  // Leases are written in hexadecimal everywhere.
  const std::optional<std::int64_t> number = Number(value, target == "lease" ? 16 : 10);
  if (target == "ver" || target == "version") {
    compare.set_target(pb::Compare::VERSION);
    compare.set_version(number.value_or(0));
  } else if (target == "c" || target == "create") {
    compare.set_target(pb::Compare::CREATE);
    compare.set_create_revision(number.value_or(0));
  } else if (target == "m" || target == "mod") {
    compare.set_target(pb::Compare::MOD);
    compare.set_mod_revision(number.value_or(0));
  } else if (target == "lease") {
    compare.set_target(pb::Compare::LEASE);
    compare.set_lease(number.value_or(0));
  } else {
    return SetTargetResult::kUnknownTarget;
  }
  return number.has_value() ? SetTargetResult::kDone : SetTargetResult::kBadNumber;
}

// Parses the flags of a request line and returns its positional arguments.
template <typename Flags>
absl::StatusOr<std::vector<std::string>> ParseFlags(Flags& flags, const std::vector<std::string>& words,
                                                    std::string_view line) {
  FlagSet set;
  flags.AddTo(set);
  absl::StatusOr<FlagSet::Parsed> parsed = set.Parse({words.begin() + 1, words.end()});
  if (!parsed.ok()) return BadInput(fmt::format("invalid txn request: {}", line));
  if (words.front() != "put" && !(words.front() == "del" && set.IsSet("range")))
    CAIRN_RETURN_IF_ERROR(RejectAccidentalRange(set));
  return std::move(parsed->arguments);
}

// Parses each line into `items`, up to the next empty line.
template <typename Item>
absl::Status ReadPart(const LineSource& lines, absl::StatusOr<Item> (*parse)(std::string_view),
                      google::protobuf::RepeatedPtrField<Item>& items) {
  while (true) {
    const std::optional<std::string> line = lines();
    // A truncated transaction must not run.
    if (!line.has_value()) return BadInput("EOF");
    const std::string_view text = kv::TrimSpace(*line);
    if (text.empty()) return absl::OkStatus();
    CAIRN_ASSIGN_OR_RETURN(*items.Add(), parse(text));
  }
}

constexpr Usage kTxnUsage = {
    .path = "txn",
    .arguments = "",
    .summary = "Processes all the requests in one transaction",
    .details =
        "Reads three parts from standard input, each ended by an empty line: comparisons; requests to run if "
        "they all\n"
        "hold; requests to run otherwise. Comparisons: value(\"key\") = \"text\"; version, create, mod with "
        "a number;\n"
        "operators = != < >. Requests: get, put, del with their flags.\n"
        "If a comparison does not hold, the exit code is 10. Text after the third part is an error.",
    .examples =
        "cairnctl txn -i      asks for the parts\n"
        "cairnctl txn <<'END'\n"
        "version(\"lock\") = \"0\"\n"
        "\n"
        "put lock mine\n"
        "\n"
        "get lock\n"
        "\n"
        "END",
};

struct TxnFlags {
  bool interactive = false;

  void AddTo(FlagSet& flags) {
    flags.Add("interactive", &interactive, "ask for the parts of the transaction", {}, 'i');
  }
};

// The lines of standard input, up to the limits of a transaction.
class TxnInput {
 public:
  std::optional<std::string> NextComplete() { return Count(reader_.NextComplete()); }

  // One empty line too many moves requests to the wrong part, and the last ones behind the third.
  absl::Status CheckNothingFollows() {
    // A person, or a program that keeps its pipe open, is waiting for the result.
    const int wait_ms = isatty(STDIN_FILENO) != 0 ? 0 : 1000;
    while (reader_.HasInput(wait_ms)) {
      const std::optional<std::string> line = Count(reader_.Next());
      if (!line) break;
      if (kv::TrimSpace(*line).empty()) continue;
      return BadInput(
          fmt::format("line {} follows the third part, so nothing was run; each empty line ends a part",
                      reader_.number()));
    }
    return status();
  }

  [[nodiscard]] absl::Status status() const { return reader_.status().ok() ? status_ : reader_.status(); }

 private:
  std::optional<std::string> Count(std::optional<std::string> line) {
    if (!line) return line;
    bytes_ += line->size();
    if (bytes_ <= kMaxRequestInputBytes && reader_.number() <= kMaxTxnLines) return line;
    status_ = BadInput(fmt::format("the transaction is longer than {} lines or {} MiB", kMaxTxnLines,
                                   kMaxRequestInputBytes >> 20));
    return std::nullopt;
  }

  InputLineReader reader_{stdin};
  std::size_t bytes_ = 0;
  absl::Status status_;
};

absl::Status RunTxn(CommandContext& context, const Arguments& arguments, const TxnFlags& flags) {
  if (!arguments.empty()) return BadArguments("txn command does not accept argument");
  context.ReserveStdin();
  CAIRN_RETURN_IF_ERROR(context.Prepare());
  TxnInput input;
  const absl::StatusOr<pb::TxnRequest> request =
      ReadTxn([&] { return input.NextComplete(); },
              [&](std::string_view title) {
                // A failure to print the prompt does not affect the exit code.
                if (flags.interactive) context.Out(std::string(title) + "\n").IgnoreError();
              });
  CAIRN_RETURN_IF_ERROR(input.status());
  CAIRN_RETURN_IF_ERROR(request.status());
  CAIRN_RETURN_IF_ERROR(input.CheckNothingFollows());
  CAIRN_ASSIGN_OR_RETURN(const pb::TxnResponse response,
                         context.client().kv().Txn(*request, context.call_options()));
  CAIRN_RETURN_IF_ERROR(context.Write(context.printer().Txn(response)));
  if (response.succeeded() || context.options().has_etcd_name()) return absl::OkStatus();
  return NotMet(request->failure().empty()
                    ? "a comparison does not hold, so nothing was run"
                    : "a comparison does not hold, so only the failure requests were run");
}

}  // namespace

absl::StatusOr<std::vector<std::string>> SplitArguments(std::string_view line) {
  std::vector<std::string> words;
  while (!line.empty()) {
    if (absl::ascii_isspace(line[0])) {
      line.remove_prefix(1);
      continue;
    }
    if (line[0] == '"') {
      std::string word;
      if (!TakeQuoted(line, word)) return BadInput(fmt::format("bad quoted string: {}", line));
      words.push_back(std::move(word));
    } else if (line[0] == '\'') {
      const std::size_t end = line.find('\'', 1);
      if (end == std::string_view::npos) return BadInput(fmt::format("quote is not closed: {}", line));
      words.emplace_back(line.substr(1, end - 1));
      line.remove_prefix(end + 1);
    } else {
      std::size_t end = 0;
      while (end < line.size() && !absl::ascii_isspace(line[end])) ++end;
      words.emplace_back(line.substr(0, end));
      line.remove_prefix(end);
    }
    // As another word, the rest of `del "a";` would be the end of a range.
    if (!line.empty() && !absl::ascii_isspace(line[0]))
      return BadInput(fmt::format("text follows a closing quote without a space: {}", line));
  }
  return words;
}

absl::StatusOr<pb::Compare> ParseComparison(std::string_view line) {
  const std::size_t parenthesis = line.find('(');
  if (parenthesis == std::string_view::npos) return BadInput(fmt::format("malformed comparison: {}", line));
  const std::string_view target = line.substr(0, parenthesis);
  const ComparisonParts parts = Split(line.substr(parenthesis + 1));
  if (!parts.complete) {
    return BadInput(fmt::format("malformed comparison: {}; got {}({}) {} {}", line, target, Quoted(parts.key),
                                parts.op, Quoted(parts.value)));
  }
  const std::optional<pb::Compare::CompareResult> result = Operator(parts.op);
  if (!result.has_value()) {
    return BadInput(
        fmt::format("malformed comparison: {} (unknown operator {}; use = != < >)", line, parts.op));
  }
  pb::Compare compare;
  compare.set_key(parts.key);
  compare.set_result(*result);
  switch (SetTarget(target, parts.value, compare)) {
    case SetTargetResult::kUnknownTarget:
      return BadInput(fmt::format("malformed comparison: {} (unknown target {})", line, target));
    case SetTargetResult::kBadNumber:
      return BadInput(fmt::format("invalid txn compare request: {}", line));
    case SetTargetResult::kDone:
      break;
  }
  return compare;
}

absl::StatusOr<pb::RequestOp> ParseRequest(std::string_view line) {
  CAIRN_ASSIGN_OR_RETURN(const std::vector<std::string> words, SplitArguments(line));
  if (words.size() < 2) return BadInput(fmt::format("invalid txn compare request: {}", line));
  const std::string& name = words.front();
  pb::RequestOp op;
  if (name == "get") {
    GetFlags flags;
    CAIRN_ASSIGN_OR_RETURN(const auto arguments, ParseFlags(flags, words, line));
    CAIRN_ASSIGN_OR_RETURN(*op.mutable_request_range(), flags.Request(arguments));
  } else if (name == "put") {
    PutFlags flags;
    CAIRN_ASSIGN_OR_RETURN(const auto arguments, ParseFlags(flags, words, line));
    // Standard input holds the transaction, so it cannot supply a value.
    if (flags.WantsInput(arguments)) return BadInput(fmt::format("invalid txn request: {} (no value)", line));
    CAIRN_ASSIGN_OR_RETURN(*op.mutable_request_put(), flags.Request(arguments));
  } else if (name == "del") {
    DelFlags flags;
    CAIRN_ASSIGN_OR_RETURN(const auto arguments, ParseFlags(flags, words, line));
    CAIRN_ASSIGN_OR_RETURN(*op.mutable_request_delete_range(), flags.Request(arguments));
  } else if (ParseComparison(line).ok()) {
    return BadInput(fmt::format("invalid txn request: {} (an empty line has ended the comparisons)", line));
  } else {
    return BadInput(fmt::format("invalid txn request: {}", line));
  }
  return op;
}

absl::StatusOr<pb::TxnRequest> ReadTxn(const LineSource& lines,
                                       const std::function<void(std::string_view title)>& on_part) {
  pb::TxnRequest request;
  on_part("compares:");
  CAIRN_RETURN_IF_ERROR(ReadPart(lines, ParseComparison, *request.mutable_compare()));
  on_part("success requests (get, put, del):");
  CAIRN_RETURN_IF_ERROR(ReadPart(lines, ParseRequest, *request.mutable_success()));
  on_part("failure requests (get, put, del):");
  CAIRN_RETURN_IF_ERROR(ReadPart(lines, ParseRequest, *request.mutable_failure()));
  return request;
}

constexpr CliCommand kTxnCommand = {kTxnUsage, WithFlags<TxnFlags, RunTxn>};

}  // namespace cairn::ctl

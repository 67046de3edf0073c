#include "cmd/cairnctl/commands/kv/requests.h"

#include <absl/strings/ascii.h>
#include <fmt/format.h>

#include <algorithm>

#include "cmd/cairnctl/cli/exit_code.h"
#include "cmd/cairnctl/output/go_text.h"
#include "kv/client/kv.h"
#include "kv/client/server_error.h"
#include "raft/base/status.h"
#include "raft/utf8/utf8.h"

namespace cairn::ctl {
namespace {

constexpr char kPrefixAndFromKey[] = "`--prefix` and `--from-key` cannot be set at the same time, choose one";
constexpr char kTooManyArguments[] =
    "too many arguments, only accept one argument when `--prefix` or `--from-key` is set";

// The block from U+2000 holds the dashes, curly quotes and spaces that web pages and word processors insert.
bool BeginsLikeNoKey(std::string_view word) {
  const char32_t first = DecodeUtf8(word).second;
  return (first >= U'\u2000' && first <= U'\u206f') ||
         std::u32string_view(U"#;\u00a0\u2212\u3000\ufeff").contains(first);
}

absl::StatusOr<pb::RangeRequest::SortOrder> SortOrder(const std::string& text) {
  const std::string order = absl::AsciiStrToUpper(text);
  if (order.empty()) return pb::RangeRequest::NONE;
  if (order == "ASCEND") return pb::RangeRequest::ASCEND;
  if (order == "DESCEND") return pb::RangeRequest::DESCEND;
  return BadFeature("bad sort order " + text);
}

absl::StatusOr<pb::RangeRequest::SortTarget> SortTarget(const std::string& text) {
  const std::string target = absl::AsciiStrToUpper(text);
  if (target.empty() || target == "KEY") return pb::RangeRequest::KEY;
  if (target == "CREATE") return pb::RangeRequest::CREATE;
  if (target == "MODIFY") return pb::RangeRequest::MOD;
  if (target == "VALUE") return pb::RangeRequest::VALUE;
  if (target == "VERSION") return pb::RangeRequest::VERSION;
  return BadFeature("bad sort target " + text);
}

absl::Status CheckConsistency(const std::string& text) {
  if (text == "l" || text == "s") return absl::OkStatus();
  return BadFeature(fmt::format("unknown consistency flag {}", Quoted(text)));
}

// A bound of 0 or less is unset.
absl::Status CheckBounds(std::string_view what, std::int64_t min, std::int64_t max) {
  if (max <= 0 || min <= max) return absl::OkStatus();
  return BadFeature(
      fmt::format("--min-{0}-rev ({1}) is above --max-{0}-rev ({2}): no key can match", what, min, max));
}

std::int64_t Bound(std::int64_t revision) { return revision > 0 ? revision : 0; }

absl::StatusOr<std::int64_t> LeaseId(const std::string& text) {
  absl::StatusOr<std::int64_t> id = ParseInt(text, 16);
  if (id.ok()) return id;
  return BadArguments(fmt::format("bad lease ID ({}), expecting ID in Hex", MessageOf(id.status())));
}

// A key such as user:1000 does not.
bool LooksLikeEndpoint(std::string_view word) {
  if (word.starts_with("http://") || word.starts_with("https://")) return true;
  const std::size_t colon = word.rfind(':');
  if (colon == std::string_view::npos || !ParseUint(word.substr(colon + 1), 10).ok()) return false;
  const std::string_view host = word.substr(0, colon);
  if (host.contains('/')) return false;
  return word.ends_with("2379") || host == "localhost" || host.starts_with('[') ||
         std::ranges::count(host, '.') >= 2;
}

// `KEY --prev-kv true` would select all keys from KEY to "true", `--endpoints A B KEY` those from B to KEY,
// and a pasted `KEY –prefix` nearly all from KEY on. The keys are the arguments from `key` up to `end`.
// `otherwise` tells a user who means such a bound where to put it.
absl::Status RejectAccidentalBound(const FlagSet& given, std::size_t key, std::size_t end,
                                   std::string_view otherwise) {
  if (end != key + 2) return absl::OkStatus();
  const std::vector<std::string>& arguments = given.parsed().arguments;
  if (given.parsed().before_dashes == end && BeginsLikeNoKey(arguments[key + 1])) {
    return BadArguments(fmt::format(
        "{} would be the end of a range of keys, but begins like a comment or pasted text: retype "
        "the line, or {}",
        Quoted(arguments[key + 1]), otherwise));
  }
  for (const FlagSet::Flag& flag : given.flags()) {
    if (!flag.next_argument || *flag.next_argument < key) continue;
    const std::string& next = arguments[*flag.next_argument];
    const std::string word = absl::AsciiStrToLower(next);
    const bool is_on = word == "true" || word == "yes";
    std::string meant;
    if (std::holds_alternative<bool*>(flag.target) && (is_on || word == "false" || word == "no"))
      meant = fmt::format("--{}={}", flag.name, is_on);
    if (flag.name == "endpoints" && LooksLikeEndpoint(word))
      meant = "the endpoints with commas and no spaces";
    if (!meant.empty()) {
      return BadArguments(fmt::format("{} would be a bound of a range of keys: write {}, or {}", Quoted(next),
                                      meant, otherwise));
    }
  }
  return absl::OkStatus();
}

}  // namespace

KeySpan PrefixSpan(const std::string& key) {
  const std::string zero(1, '\0');
  if (key.empty()) return {.key = zero, .end = zero};
  return {.key = key, .end = kv::client::PrefixEnd(key)};
}

KeySpan FromKeySpan(const std::string& key) {
  const std::string zero(1, '\0');
  return {.key = key.empty() ? zero : key, .end = zero};
}

void GetFlags::AddTo(FlagSet& flags) {
  flags.Add("consistency", &consistency, "l: linearizable; s: serializable, may be stale", {"l", "s"})
      .Add("count-only", &count_only, "get only the count; needs --write-out=fields, json or jsonl")
      .Add("from-key", &from_key, "get keys that are greater than or equal to the given key")
      .Add("keys-only", &keys_only, "get only the keys")
      .Add("limit", &limit, "maximum number of results; 0: all")
      .Add("max-create-rev", &max_create_revision, "only keys created at this revision or before; 0: all")
      .Add("max-mod-rev", &max_mod_revision, "only keys last changed at this revision or before; 0: all")
      .Add("min-create-rev", &min_create_revision, "only keys created at this revision or later; 0: all")
      .Add("min-mod-rev", &min_mod_revision, "only keys last changed at this revision or later; 0: all")
      .Add("order", &order, "order of results: ASCEND or DESCEND", {"ASCEND", "DESCEND"})
      .Add("prefix", &prefix, "get keys with this prefix")
      .Add("print-value-only", &value_only, "only write values; for the \"simple\" output format")
      .Add("rev", &revision, "as it was at this revision; 0: now")
      .Add("sort-by", &sort_by, "what to sort by: CREATE, KEY, MODIFY, VALUE or VERSION",
           {"CREATE", "KEY", "MODIFY", "VALUE", "VERSION"});
}

absl::StatusOr<pb::RangeRequest> GetFlags::Request(const std::vector<std::string>& arguments) const {
  if (arguments.empty()) {
    return BadArguments("get command needs one argument as key and an optional argument as range_end");
  }
  if (prefix && from_key) return BadArguments(kPrefixAndFromKey);
  if (keys_only && count_only) {
    return BadArguments("`--keys-only` and `--count-only` cannot be set at the same time, choose one");
  }
  CAIRN_RETURN_IF_ERROR(CheckConsistency(consistency));
  if (arguments.size() > 1 && (prefix || from_key)) return BadArguments(kTooManyArguments);
  if (arguments.size() > 2) return BadArguments(fmt::format("unexpected argument {}", Quoted(arguments[2])));
  CAIRN_ASSIGN_OR_RETURN(const pb::RangeRequest::SortOrder sort_order, SortOrder(order));
  CAIRN_ASSIGN_OR_RETURN(const pb::RangeRequest::SortTarget sort_target, SortTarget(sort_by));
  CAIRN_RETURN_IF_ERROR(CheckBounds("create", min_create_revision, max_create_revision));
  CAIRN_RETURN_IF_ERROR(CheckBounds("mod", min_mod_revision, max_mod_revision));

  KeySpan span{.key = arguments[0], .end = arguments.size() > 1 ? arguments[1] : ""};
  if (prefix) span = PrefixSpan(arguments[0]);
  if (from_key) span = FromKeySpan(arguments[0]);
  pb::RangeRequest request;
  request.set_key(span.key);
  request.set_range_end(span.end);
  request.set_limit(limit);
  request.set_revision(Bound(revision));
  request.set_min_create_revision(Bound(min_create_revision));
  request.set_max_create_revision(Bound(max_create_revision));
  request.set_min_mod_revision(Bound(min_mod_revision));
  request.set_max_mod_revision(Bound(max_mod_revision));
  request.set_sort_order(sort_order);
  request.set_sort_target(sort_target);
  request.set_serializable(consistency == "s");
  request.set_keys_only(keys_only);
  request.set_count_only(count_only);
  return request;
}

void PutFlags::AddTo(FlagSet& flags) {
  flags.Add("ignore-lease", &ignore_lease, "keep the key's lease")
      .Add("ignore-value", &ignore_value, "keep the key's value")
      .Add("lease", &lease, "lease (in hexadecimal) to attach the key to; 0: none")
      .Add("prev-kv", &prev_kv, "return the key as it was before");
}

absl::StatusOr<pb::PutRequest> PutFlags::Request(const std::vector<std::string>& arguments) const {
  if (arguments.empty())
    return BadArguments("put command needs 1 argument and input from stdin or 2 arguments");
  if (ignore_value && arguments.size() > 1) {
    return BadArguments("put command needs only 1 argument when 'ignore-value' is set");
  }
  if (arguments.size() > 2) {
    return BadArguments(
        fmt::format("unexpected argument {}: a value with spaces needs quotes", Quoted(arguments[2])));
  }
  CAIRN_ASSIGN_OR_RETURN(const std::int64_t lease_id, LeaseId(lease));
  pb::PutRequest request;
  request.set_key(arguments[0]);
  if (arguments.size() > 1) request.set_value(arguments[1]);
  request.set_lease(lease_id);
  request.set_prev_kv(prev_kv);
  request.set_ignore_value(ignore_value);
  request.set_ignore_lease(ignore_lease);
  return request;
}

void DelFlags::AddTo(FlagSet& flags) {
  flags.Add("from-key", &from_key, "delete keys that are greater than or equal to the given key")
      .Add("prefix", &prefix, "delete keys with this prefix")
      .Add("prev-kv", &prev_kv, "return the keys as they were before")
      .Add("range", &range, "delete a range of keys; the same as giving range_end");
}

absl::StatusOr<pb::DeleteRangeRequest> DelFlags::Request(const std::vector<std::string>& arguments) const {
  if (arguments.empty() || arguments.size() > 2) {
    return BadArguments("del command needs one argument as key and an optional argument as range_end");
  }
  if (prefix && from_key) return BadArguments(kPrefixAndFromKey);
  if (arguments.size() > 1 && (prefix || from_key)) return BadArguments(kTooManyArguments);
  if (range && arguments.size() != 2) return BadArguments("--range needs a key and a range_end");
  KeySpan span{.key = arguments[0], .end = arguments.size() > 1 ? arguments[1] : ""};
  if (prefix) span = PrefixSpan(arguments[0]);
  if (from_key) span = FromKeySpan(arguments[0]);
  pb::DeleteRangeRequest request;
  request.set_key(span.key);
  request.set_range_end(span.end);
  request.set_prev_kv(prev_kv);
  return request;
}

void MemberListFlags::AddTo(FlagSet& flags) {
  flags.Add("consistency", &consistency, "l: linearizable; s: serializable, may be stale", {"l", "s"});
}

absl::StatusOr<pb::MemberListRequest> MemberListFlags::Request() const {
  CAIRN_RETURN_IF_ERROR(CheckConsistency(consistency));
  pb::MemberListRequest request;
  request.set_linearizable(consistency == "l");
  return request;
}

absl::Status RejectAccidentalRange(const FlagSet& given, std::size_t key) {
  return RejectAccidentalBound(given, key, given.parsed().arguments.size(), "put -- before the keys");
}

// In `watch`, -- starts the command, so it cannot protect the keys.
absl::Status RejectAccidentalWatchRange(const FlagSet& given) {
  return RejectAccidentalBound(given, 0, given.parsed().before_dashes,
                               "give the keys in CAIRNCTL_WATCH_KEY and CAIRNCTL_WATCH_RANGE_END");
}

bool ExceedsMemberLimits(const absl::Status& status) {
  return IsError(status, kv::client::ServerError::kTooManyOperations) ||
         IsError(status, kv::client::ServerError::kTooLarge);
}

void WatchFlags::AddTo(FlagSet& flags) {
  flags.Add("initial", &initial, "print the present keys first, as PUT events, oldest first")
      .Add("prefix", &prefix, "watch all keys with this prefix")
      .Add("prev-kv", &prev_kv, "show keys as they were before, too")
      .Add("progress-notify", &progress_notify, "request periodic progress notifications")
      .Add("rev", &revision, "revision to start from; 0: the next change");
}

absl::StatusOr<WatchEnvironment> ReadWatchEnvironment(
    const std::function<std::optional<std::string>(const std::string&)>& environment) {
  WatchEnvironment result;
  for (const char* prefix : {"CAIRNCTL", "ETCDCTL"}) {
    const std::string name = std::string(prefix) + "_WATCH_KEY";
    result.key = environment(name).value_or("");
    result.range_end = environment(std::string(prefix) + "_WATCH_RANGE_END").value_or("");
    if (result.key.empty() && !result.range_end.empty()) {
      return BadArguments(
          fmt::format("{} is empty but got {}_WATCH_RANGE_END={}", name, prefix, Quoted(result.range_end)));
    }
    if (!result.key.empty()) break;
  }
  return result;
}

absl::StatusOr<WatchPlan> MakeWatchPlan(const WatchFlags& flags, const FlagSet::Parsed& parsed,
                                        const WatchEnvironment& environment) {
  const auto border = parsed.arguments.begin() + static_cast<std::ptrdiff_t>(parsed.before_dashes);
  std::vector<std::string> keys(parsed.arguments.begin(), border);
  WatchPlan plan;
  plan.command.assign(border, parsed.arguments.end());
  if (parsed.dashes && plan.command.empty()) {
    return BadArguments("bad number of arguments (found separator --, but no commands)");
  }
  if (!environment.key.empty()) {
    if (!keys.empty()) return BadArguments("bad number of arguments (found conflicting environment key)");
    keys.push_back(environment.key);
    if (!environment.range_end.empty()) keys.push_back(environment.range_end);
  }
  if (keys.empty() || keys.size() > 2) return BadArguments("bad number of arguments");
  if (keys.size() == 2 && flags.prefix)
    return BadArguments("`range_end` and `--prefix` are mutually exclusive");
  if (flags.initial && flags.revision != 0)
    return BadArguments("`--initial` and `--rev` are mutually exclusive");
  plan.initial = flags.initial;
  KeySpan span{.key = keys[0], .end = keys.size() == 2 ? keys[1] : ""};
  if (flags.prefix) span = PrefixSpan(keys[0]);
  plan.options.key = span.key;
  plan.options.range_end = span.end;
  plan.options.start_revision = flags.revision;
  plan.options.prev_kv = flags.prev_kv;
  plan.options.progress_notify = flags.progress_notify;
  return plan;
}

}  // namespace cairn::ctl

#include "cmd/cairnctl/commands/kv/key_levels.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <utility>

#include "cmd/cairnctl/output/go_text.h"
#include "kv/client/tls_identity.h"
#include "kv/model/text.h"
#include "kv/tls/identity.h"
#include "kv/tls/names.h"
#include "raft/base/status.h"

namespace cairn::ctl {
namespace {

// A page grows with the entries that the last one had, so that a flat level takes few requests, and few keys
// are read of a large child.
constexpr std::int64_t kLevelKeysPerEntry = 128;
constexpr std::int64_t kLevelPageMax = 8192;

kv::KeyRange CommonRange(const kv::KeyRange& a, const kv::KeyRange& b) {
  kv::KeyRange common = a.unbounded || (!b.unbounded && b.end < a.end) ? b : a;
  common.begin = std::max(a.begin, b.begin);
  return common;
}

// The part of `range` above all keys of `done`.
kv::KeyRange RangeAbove(const kv::KeyRange& range, const kv::KeyRange& done) {
  return done.unbounded ? kv::KeyRange()
                        : CommonRange(range, {.begin = done.end, .end = "", .unbounded = true});
}

std::string OwnUserName(const CommandContext& context) {
  std::string login = context.channel_options().user;
  if (!login.empty()) return login;
  const auto identity = kv::client::IdentityOf(context.tls()).value_or(nullptr);
  return identity == nullptr ? "" : kv::tls::UserNameOf(*identity->chain.front());
}

}  // namespace

// Every user may ask for its own roles.
absl::StatusOr<std::vector<kv::KeyRange>> ReadableParts(CommandContext& context, kv::KeyRange wanted) {
  kv::client::Auth& auth = context.client().auth();
  CAIRN_ASSIGN_OR_RETURN(const auto user, auth.UserGet(OwnUserName(context), context.call_options()));
  std::vector<kv::KeyRange> granted;
  for (const std::string& name : user.roles()) {
    CAIRN_ASSIGN_OR_RETURN(const auto role, auth.RoleGet(name, context.call_options()));
    for (const authpb::Permission& permission : role.perm()) {
      if (permission.permtype() != authpb::Permission::WRITE)
        granted.push_back(kv::KeyRange::FromRequest(permission.key(), permission.range_end()));
    }
  }
  std::ranges::sort(granted, {}, &kv::KeyRange::begin);
  std::vector<kv::KeyRange> parts;
  for (const kv::KeyRange& range : granted) {
    const kv::KeyRange part = CommonRange(wanted, range);
    if (part.IsEmpty()) continue;
    parts.push_back(part);
    wanted = RangeAbove(wanted, part);
  }
  return parts;
}

void MaybeHintAtPrefix(CommandContext& context, const std::string& key, std::int64_t revision) {
  if (!CommandContext::OnTerminal() || context.options().format != "simple" ||
      context.options().has_etcd_name())
    return;
  pb::RangeRequest request;
  request.set_key(key);
  request.set_range_end(kv::client::PrefixEnd(key));
  request.set_revision(revision);
  request.set_count_only(true);
  request.set_serializable(true);
  const absl::StatusOr<pb::RangeResponse> below = context.client().kv().Get(request, context.call_options());
  if (!below.ok() || below->count() == 0) return;
  context.Err(fmt::format("There is no such key, but it is the prefix of {}. Add --prefix, or try `ls {}`.\n",
                          KeyCount(below->count()), kv::ShellWord(key)));
}

absl::StatusOr<KeyLevels> KeyLevels::Open(CommandContext& context, const std::string& root,
                                          std::int64_t revision) {
  KeyLevels levels(context, revision);
  const kv::KeyRange all = kv::KeyRange::FromPrefix(root);
  levels.readable_ = {all};
  absl::StatusOr<std::int64_t> total = levels.Count(root);
  if (absl::IsPermissionDenied(total.status())) {
    CAIRN_ASSIGN_OR_RETURN(levels.readable_, ReadableParts(context, all));
    levels.restricted_ = true;
    if (!levels.readable_.empty()) total = levels.Count(root);
  }
  CAIRN_ASSIGN_OR_RETURN(levels.total_, total);
  return levels;
}

absl::StatusOr<pb::RangeResponse> KeyLevels::Read(const kv::KeyRange& range, std::int64_t limit) {
  pb::RangeRequest request;
  request.set_key(range.begin);
  if (!range.IsSingle()) request.set_range_end(range.unbounded ? std::string(1, '\0') : range.end);
  request.set_revision(revision_);
  request.set_limit(limit);
  request.set_keys_only(limit > 0);
  request.set_count_only(limit == 0);
  absl::StatusOr<pb::RangeResponse> response = context_->client().kv().Get(request, context_->call_options());
  if (response.ok() && revision_ <= 0) revision_ = response->header().revision();
  return response;
}

absl::StatusOr<std::int64_t> KeyLevels::Count(const std::string& prefix) {
  std::int64_t count = 0;
  for (const kv::KeyRange& readable : readable_) {
    const kv::KeyRange range = CommonRange(readable, kv::KeyRange::FromPrefix(prefix));
    if (range.IsEmpty()) continue;
    CAIRN_ASSIGN_OR_RETURN(const pb::RangeResponse response, Read(range, 0));
    count += response.count();
  }
  return count;
}

absl::StatusOr<std::vector<LevelEntry>> KeyLevels::TakePage(kv::KeyRange& rest, std::size_t prefix_size,
                                                            std::string_view separator, std::int64_t limit) {
  CAIRN_ASSIGN_OR_RETURN(const pb::RangeResponse page, Read(rest, limit));
  std::vector<LevelEntry> entries;
  for (const mvccpb::KeyValue& kv : page.kvs()) {
    const std::size_t end = separator.empty() ? std::string::npos : kv.key().find(separator, prefix_size);
    std::string name = end == std::string::npos ? kv.key() : kv.key().substr(0, end + separator.size());
    if (entries.empty() || entries.back().name != name) entries.push_back({.name = std::move(name)});
    if (end != std::string::npos) ++entries.back().keys;
  }
  if (!page.more() || entries.empty()) {
    rest = kv::KeyRange();
  } else if (entries.back().keys == 0) {
    rest.begin = entries.back().name + '\0';
  } else {
    // The page may end inside this child, so the server counts its keys, and the next page starts after them.
    const kv::KeyRange child = kv::KeyRange::FromPrefix(entries.back().name);
    CAIRN_ASSIGN_OR_RETURN(const pb::RangeResponse counted, Read(CommonRange(rest, child), 0));
    entries.back().keys = counted.count();
    rest = RangeAbove(rest, child);
  }
  return entries;
}

absl::Status KeyLevels::List(const std::string& prefix, std::string_view separator, Visitor visit) {
  std::optional<LevelEntry> pending;  // An entry may continue in the next readable range.
  for (const kv::KeyRange& readable : readable_) {
    kv::KeyRange rest = CommonRange(readable, kv::KeyRange::FromPrefix(prefix));
    for (std::int64_t limit = kLevelKeysPerEntry; !rest.IsEmpty();) {
      CAIRN_ASSIGN_OR_RETURN(std::vector<LevelEntry> entries,
                             TakePage(rest, prefix.size(), separator, limit));
      limit = std::min(std::ssize(entries) * kLevelKeysPerEntry, kLevelPageMax);
      for (LevelEntry& entry : entries) {
        if (pending && pending->name == entry.name) {
          entry.keys += pending->keys;
        } else if (pending) {
          CAIRN_RETURN_IF_ERROR(visit(*pending));
        }
        pending = std::move(entry);
      }
    }
  }
  if (!pending) return absl::OkStatus();
  pending->last = true;
  return visit(*pending);
}

}  // namespace cairn::ctl

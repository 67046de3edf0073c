#include "kv/etcd/swap/etcd_members.h"

#include <algorithm>
#include <charconv>
#include <nlohmann/json.hpp>
#include <string>
#include <vector>

#include "kv/etcd/format/etcd_wal.h"
#include "kv/etcd/swap/etcd_request.h"
#include "kv/model/wire.h"
#include "kv/store/crc32c.h"
#include "raft/base/status.h"

namespace cairn::kv::etcd::swap {
namespace {

using Json = nlohmann::json;

Json ParseJson(std::string_view text) { return Json::parse(text, nullptr, /*allow_exceptions=*/false); }

// Null if there is none.
const Json& JsonField(const Json& object, const char* name) {
  static const Json kNull;
  const auto found = object.find(name);
  return found == object.end() ? kNull : *found;
}

std::string JsonText(const Json& value) { return value.is_string() ? value.get<std::string>() : ""; }

std::vector<std::string> JsonTexts(const Json& list) {
  std::vector<std::string> texts;
  for (const Json& value : list) texts.push_back(JsonText(value));
  return texts;
}

const Json& V2Child(const Json& node, const char* name) {
  return JsonField(JsonField(node, "Children"), name);
}
Json V2Value(const Json& node) { return ParseJson(JsonText(JsonField(node, "Value"))); }

raft::NodeId LeadingHexId(std::string_view text) {
  std::uint64_t id = 0;
  std::from_chars(text.data(), text.data() + text.size(), id, 16);
  return raft::NodeId{id};
}

void SetAttributes(const Json& attributes, MemberInfo& member) {
  member.name = JsonText(JsonField(attributes, "name"));
  member.client_urls = JsonTexts(JsonField(attributes, "clientURLs"));
}

MemberInfo MemberFromJson(raft::NodeId id, const Json& json) {
  MemberInfo member{.id = id,
                    .peer_urls = JsonTexts(JsonField(json, "peerURLs")),
                    .learner = JsonField(json, "isLearner") == Json(true)};
  SetAttributes(json, member);
  return member;
}

}  // namespace

absl::Status EtcdMembers::LoadSnapshot(std::string_view file) {
  const LowFields envelope(file);
  if (!envelope.ok || ExtendCrc32c(0, envelope.bytes[2]) != envelope.numbers[1])
    return absl::DataLossError("its checksum does not match");
  const Json store = ParseJson(LowFields(envelope.bytes[2]).bytes[1]);
  const Json& root = JsonField(store, "Root");
  for (const auto& node : JsonField(V2Child(V2Child(root, "0"), "members"), "Children").items()) {
    const raft::NodeId id = LeadingHexId(node.key());
    members_[id] = MemberFromJson(id, V2Value(V2Child(node.value(), "raftAttributes")));
    SetAttributes(V2Value(V2Child(node.value(), "attributes")), members_[id]);
  }
  for (const auto& node : JsonField(V2Child(V2Child(root, "0"), "removed_members"), "Children").items()) {
    removed_.insert(LeadingHexId(node.key()));
    members_.erase(LeadingHexId(node.key()));
  }
  has_v2_keys_ = !JsonField(V2Child(root, "1"), "Children").empty();
  if (members_.empty() || members_.contains(raft::NodeId{0}))
    return absl::DataLossError("its list of members is malformed");
  return absl::OkStatus();
}

absl::Status EtcdMembers::ApplyChange(std::string_view change, std::size_t max_learners) {
  const LowFields fields(change);
  const std::uint64_t type = fields.numbers[2];
  const raft::NodeId id{fields.numbers[3]};
  const Json context = ParseJson(fields.bytes[4]);
  if (!fields.ok || type > kAddLearnerNode || (type != kRemoveNode && !context.is_object()))
    return absl::DataLossError("the membership change is malformed");
  const Members before = ToMembers();
  MemberInfo member = MemberFromJson(id, context);
  const bool exists = members_.contains(id);
  const bool urls_free = std::ranges::none_of(
      member.peer_urls, [&](const std::string& url) { return before.HasPeerUrl(url, id); });
  if (type == kRemoveNode) {
    if (members_.erase(id) != 0) removed_.insert(id);
  } else if (type == kUpdateNode) {
    if (exists && urls_free) members_[id].peer_urls = member.peer_urls;
  } else if (JsonField(context, "isPromote") == Json(true)) {
    if (exists) members_[id].learner = false;
  } else if (id != raft::NodeId{0} && !exists && urls_free && !removed_.contains(id)) {
    if (!member.learner || before.config.learners.size() < max_learners) members_[id] = std::move(member);
  }
  return absl::OkStatus();
}

absl::Status EtcdMembers::ApplyRequest(std::string_view entry) {
  CAIRN_ASSIGN_OR_RETURN(const EtcdRequest request, EtcdRequest::Decode(entry));
  if (request.kind == EtcdRequest::Kind::kV2) ApplyV2(request.body);
  if (request.kind != EtcdRequest::Kind::kMemberAttributes) return absl::OkStatus();
  const LowFields fields(request.body);
  const auto member = members_.find(raft::NodeId{fields.numbers[1]});
  if (member == members_.end()) return absl::OkStatus();
  member->second.client_urls.clear();
  for (wire::Reader attributes(fields.bytes[2]); attributes.Next();) {
    if (attributes.field() == 1) member->second.name = attributes.bytes();
    if (attributes.field() == 2) member->second.client_urls.emplace_back(attributes.bytes());
  }
  return absl::OkStatus();
}

void EtcdMembers::ApplyV2(std::string_view request) {
  constexpr std::string_view kMembersPath = "/0/members/";
  const LowFields fields(request);  // ID, method, path, value.
  const std::string_view path = fields.bytes[3];
  if (fields.bytes[2] != "PUT" && fields.bytes[2] != "POST") return;
  if (path.starts_with("/1")) has_v2_keys_ = true;
  if (!path.starts_with(kMembersPath) || !path.ends_with("/attributes")) return;
  const auto member = members_.find(LeadingHexId(path.substr(kMembersPath.size())));
  if (member != members_.end()) SetAttributes(ParseJson(fields.bytes[4]), member->second);
}

Members EtcdMembers::ToMembers() const {
  Members all{.removed = {removed_.begin(), removed_.end()}};
  for (const auto& [id, member] : members_) {
    (member.learner ? all.config.learners : all.config.voters).push_back(id);
    all.members.push_back(member);
  }
  return all;
}

}  // namespace cairn::kv::etcd::swap

#include "kv/feature/etcd/swap/etcd_members.h"

#include <algorithm>
#include <charconv>
#include <nlohmann/json.hpp>
#include <string>
#include <vector>

#include "kv/store/crc32c.h"
#include "raft/base/status.h"
#include "raft/json/json.h"

namespace cairn::kv::etcd::swap {
namespace {

using Json = nlohmann::json;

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
  const auto envelope = ParseLogged<walpb::SnapFile>(file);
  if (!envelope.ok() || ExtendCrc32c(0, envelope->contents()) != envelope->crc())
    return absl::DataLossError("its checksum does not match");
  const auto contents = ParseLogged<walpb::SnapFile::Contents>(envelope->contents());
  const Json store = contents.ok() ? ParseJson(contents->v2_store()) : Json();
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
  walpb::ConfChange fields;
  const bool parsed = ParseLogged(change, fields).ok();
  const std::uint64_t type = fields.type();
  const raft::NodeId id{fields.member()};
  const Json context = ParseJson(fields.context());
  if (!parsed || type > kAddLearnerNode || (type != kRemoveNode && !context.is_object()))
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
  if (request.kind == walpb::V2) {
    CAIRN_ASSIGN_OR_RETURN(const auto v2, ParseLogged<walpb::V2Request>(request.body));
    ApplyV2(v2);
  }
  if (request.kind != walpb::MEMBER_ATTRIBUTES) return absl::OkStatus();
  CAIRN_ASSIGN_OR_RETURN(const auto attributes, ParseLogged<walpb::MemberAttributes>(request.body));
  const auto member = members_.find(raft::NodeId{attributes.member()});
  if (member == members_.end()) return absl::OkStatus();
  const auto& published = attributes.published();
  if (!published.name().empty()) member->second.name = published.name();
  member->second.client_urls.assign(published.client_urls().begin(), published.client_urls().end());
  return absl::OkStatus();
}

void EtcdMembers::ApplyV2(const walpb::V2Request& request) {
  constexpr std::string_view kMembersPath = "/0/members/";
  const std::string_view path = request.path();
  if (request.method() != "PUT" && request.method() != "POST") return;
  if (path.starts_with("/1")) has_v2_keys_ = true;
  if (!path.starts_with(kMembersPath) || !path.ends_with("/attributes")) return;
  const auto member = members_.find(LeadingHexId(path.substr(kMembersPath.size())));
  if (member != members_.end()) SetAttributes(ParseJson(request.value()), member->second);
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

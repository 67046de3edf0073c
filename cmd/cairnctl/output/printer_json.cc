#include <fmt/format.h>

#include "cmd/cairnctl/output/go_json.h"
#include "cmd/cairnctl/output/go_text.h"
#include "cmd/cairnctl/output/json_line.h"
#include "cmd/cairnctl/output/printer.h"

namespace cairn::ctl {
namespace {

// Matches etcdctl's lease responses: the header's fields are inlined, and the others follow even when zero.
std::string WithHeader(const pb::ResponseHeader& header, std::string_view fields) {
  std::string out = GoJson(header);
  out.pop_back();
  if (out.size() > 1) out += ',';
  out += fields;
  return out + "}\n";
}

template <typename T, typename Format>
std::string List(const std::vector<T>& items, Format format) {
  std::string out = "[";
  for (const T& item : items) {
    if (out.size() > 1) out += ',';
    out += format(item);
  }
  return out + "]\n";
}

std::string VersionsJson(const std::optional<CairnVersions>& versions) {
  if (!versions.has_value()) return "";
  return fmt::format(
      R"(,"Versions":{{"server":{},"commit":{},"supported_cluster_version":{},"cluster_version":{}}})",
      JsonString(versions->server), JsonString(versions->commit), versions->supported_cluster_version,
      versions->cluster_version);
}

class JsonPrinter : public Printer {
 public:
  JsonPrinter(Dialect dialect, MemberIds ids, MemberIds listed_ids)
      : dialect_(dialect), ids_(ids), listed_ids_(listed_ids) {}

  std::string Get(const pb::RangeResponse& response) const override { return Line(response); }
  std::string Put(const pb::PutResponse& response) const override { return Line(response); }
  std::string Del(const pb::DeleteRangeResponse& response) const override { return Line(response); }
  std::string Txn(const pb::TxnResponse& response) const override { return Line(response); }
  std::string MemberList(const pb::MemberListResponse& response) const override {
    return GoJson(response, listed_ids_) + "\n";
  }
  std::string Auth(std::string_view, const pb::ResponseHeader&,
                   const google::protobuf::Message& response) const override {
    return Line(response);
  }
  std::string MemberChange(std::string_view, const google::protobuf::Message& response) const override {
    return GoJson(response, listed_ids_) + "\n";
  }
  std::string Alarms(const pb::AlarmResponse& response) const override { return Line(response); }
  std::string MoveLeader(std::uint64_t, std::uint64_t,
                         const pb::MoveLeaderResponse& response) const override {
    return Line(response);
  }

  std::string LeaseGrant(const pb::LeaseGrantResponse& response) const override {
    return WithHeader(response.header(), fmt::format("\"ID\":{},\"TTL\":{},\"Error\":{}", response.id(),
                                                     response.ttl(), JsonString(response.error())));
  }
  std::string LeaseRevoke(std::int64_t, const pb::LeaseRevokeResponse& response) const override {
    return Line(response);
  }
  std::string LeaseTimeToLive(const LeaseTime& time) const override {
    const pb::LeaseTimeToLiveResponse& left = time.left;
    std::string keys;
    for (const std::string& key : left.keys()) {
      keys += keys.empty() ? '[' : ',';
      keys += '"' + Base64(key) + '"';
    }
    keys += keys.empty() ? "null" : "]";
    return WithHeader(left.header(), fmt::format("\"id\":{},\"ttl\":{},\"granted-ttl\":{},\"keys\":{}",
                                                 left.id(), left.ttl(), left.grantedttl(), keys));
  }
  std::string LeaseList(const pb::LeaseLeasesResponse& response) const override {
    std::string leases;
    for (const pb::LeaseStatus& lease : response.leases()) {
      if (!leases.empty()) leases += ',';
      leases += fmt::format("{{\"id\":{}}}", lease.id());
    }
    return WithHeader(response.header(), fmt::format("\"leases\":[{}]", leases));
  }
  std::string LeaseKeepAlive(const pb::LeaseKeepAliveResponse& response) const override {
    return WithHeader(response.header(), fmt::format("\"ID\":{},\"TTL\":{}", response.id(), response.ttl()));
  }
  std::string LeaseGone(std::int64_t) const override { return ""; }

  // etcdctl prints a type of its own here, not the message.
  std::string Watch(const pb::WatchResponse& response) const override {
    std::string events;
    for (const mvccpb::Event& event : response.events()) {
      if (!events.empty()) events += ',';
      events += GoJson(event);
    }
    return fmt::format(
        "{{\"Header\":{},\"Events\":[{}],\"CompactRevision\":{},\"Canceled\":{},\"Created\":{}}}\n",
        GoJson(response.header()), events, response.compact_revision(), response.canceled(),
        response.created());
  }

  std::string Status(const std::vector<EndpointStatus>& endpoints) const override {
    return List(endpoints, [this](const EndpointStatus& item) {
      return fmt::format("{{\"Endpoint\":{},\"Status\":{}{}}}", JsonString(item.endpoint),
                         GoJson(item.status, ids_), VersionsJson(item.versions));
    });
  }

  std::string Hash(const std::vector<EndpointHash>& endpoints) const override {
    return List(endpoints, [this](const EndpointHash& item) {
      return fmt::format("{{\"Endpoint\":{},\"HashKV\":{}}}", JsonString(item.endpoint),
                         GoJson(item.hash, ids_));
    });
  }

  std::string Snapshot(const SnapshotStatus& snapshot) const override {
    std::string version;
    if (dialect_ == Dialect::kEtcd36) {
      version = ",\"version\":" + JsonString(snapshot.storage_version);
    } else if (!snapshot.oldest_release.empty()) {
      version = fmt::format(R"(,"clusterVersion":{},"oldestRelease":{})", snapshot.cluster_version,
                            JsonString(snapshot.oldest_release));
    }
    return fmt::format("{{\"hash\":{},\"revision\":{},\"totalKey\":{},\"totalSize\":{}{}}}\n", snapshot.hash,
                       snapshot.revision, snapshot.keys, snapshot.bytes, version);
  }

  std::string Health(const std::vector<EndpointHealth>& endpoints) const override {
    return List(endpoints, [](const EndpointHealth& item) {
      std::string out = fmt::format("{{\"endpoint\":{},\"health\":{},\"took\":{}", JsonString(item.endpoint),
                                    item.healthy, JsonString(item.took));
      if (!item.error.empty()) out += ",\"error\":" + JsonString(item.error);
      return out + '}';
    });
  }

 private:
  [[nodiscard]] std::string Line(const google::protobuf::Message& message) const {
    return GoJson(message, ids_) + "\n";
  }

  const Dialect dialect_;
  const MemberIds ids_;
  const MemberIds listed_ids_;  // etcdctl's --hex applies only to the `member` commands.
};

// The jsonl format: a line for each key, event or lease, as text. Other responses are printed as by -w json,
// but with IDs as commands take them.
class JsonLinesPrinter final : public JsonPrinter {
 public:
  explicit JsonLinesPrinter(const PrinterOptions& options)
      : JsonPrinter(options.dialect, MemberIds::kHexStrings, MemberIds::kHexStrings),
        keys_only_(options.keys_only) {}

  std::string Get(const pb::RangeResponse& response) const override {
    std::string out;
    for (const mvccpb::KeyValue& kv : response.kvs())
      out += JsonLine().KeyOfRange(kv, {.keys_only = keys_only_}).Line();
    return out;
  }

  std::string Put(const pb::PutResponse& response) const override {
    JsonLine line = Outcome(response.header());
    if (response.has_prev_kv()) line.Raw("previous", JsonLine().KeyValue(response.prev_kv()).Object());
    return line.Line();
  }

  std::string Del(const pb::DeleteRangeResponse& response) const override {
    std::string out = Outcome(response.header()).Number("deleted", response.deleted()).Line();
    for (const mvccpb::KeyValue& kv : response.prev_kvs()) out += JsonLine().KeyValue(kv).Line();
    return out;
  }

  std::string Txn(const pb::TxnResponse& response) const override {
    std::string out =
        Outcome(response.header()).Raw("succeeded", fmt::to_string(response.succeeded())).Line();
    for (const pb::ResponseOp& op : response.responses()) out += TxnOp(op);
    return out;
  }

  std::string Watch(const pb::WatchResponse& response) const override {
    if (response.events().empty() && !response.canceled())
      return Outcome(response.header()).Bytes("type", "PROGRESS").Line();
    std::string out;
    for (const mvccpb::Event& event : response.events()) {
      JsonLine line;
      line.Bytes("type", mvccpb::Event::EventType_Name(event.type())).KeyValue(event.kv());
      if (event.has_prev_kv()) line.Raw("previous", JsonLine().KeyValue(event.prev_kv()).Object());
      // The revision of a key from --initial may be long compacted.
      const std::int64_t reached = response.header().revision();
      if (&event == &*response.events().rbegin() && reached > event.kv().mod_revision())
        line.Number("watch_from", reached + 1);
      out += line.Line();
    }
    return out;
  }

  std::string LeaseGrant(const pb::LeaseGrantResponse& response) const override {
    return Outcome(response.header()).Lease(response.id()).Number("ttl", response.ttl()).Line();
  }
  std::string LeaseRevoke(std::int64_t lease, const pb::LeaseRevokeResponse& response) const override {
    return Outcome(response.header()).Lease(lease).Line();
  }
  std::string LeaseKeepAlive(const pb::LeaseKeepAliveResponse& response) const override {
    return Outcome(response.header()).Lease(response.id()).Number("ttl", response.ttl()).Line();
  }

  std::string LeaseTimeToLive(const LeaseTime& time) const override {
    const pb::LeaseTimeToLiveResponse& left = time.left;
    JsonLine line = Outcome(left.header());
    line.Lease(left.id()).Number("ttl", left.ttl()).Number("granted_ttl", left.grantedttl());
    if (!time.keys_requested) return line.Line();
    std::string keys;
    for (const std::string& key : left.keys()) {
      if (!keys.empty()) keys += ',';
      keys += JsonLine().Bytes("key", key).Object();
    }
    return line.Raw("keys", "[" + keys + "]").Line();
  }

  std::string LeaseList(const pb::LeaseLeasesResponse& response) const override {
    std::string out;
    for (const pb::LeaseStatus& lease : response.leases()) out += JsonLine().Lease(lease.id()).Line();
    return out;
  }

 private:
  static JsonLine Outcome(const pb::ResponseHeader& header) {
    return JsonLine().Number("revision", header.revision());
  }

  const bool keys_only_;
};

}  // namespace

std::unique_ptr<Printer> MakeJsonPrinter(Dialect dialect, bool hex_ids) {
  return std::make_unique<JsonPrinter>(dialect, MemberIds::kNumbers,
                                       hex_ids ? MemberIds::kHexStrings : MemberIds::kNumbers);
}

std::unique_ptr<Printer> MakeJsonLinesPrinter(const PrinterOptions& options) {
  return std::make_unique<JsonLinesPrinter>(options);
}

}  // namespace cairn::ctl

#include <absl/strings/str_join.h>
#include <fmt/format.h>

#include "cmd/cairnctl/output/go_text.h"
#include "cmd/cairnctl/output/pretty_value.h"
#include "cmd/cairnctl/output/printer.h"
#include "cmd/cairnctl/output/rows.h"
#include "raft/base/join_text.h"

namespace cairn::ctl {
namespace {

// The default format: keys and values on separate lines.
class SimplePrinter : public Printer {
 public:
  SimplePrinter(bool hex, bool value_only, Dialect dialect)
      : hex_(hex), value_only_(value_only), dialect_(dialect) {}

  std::string Get(const pb::RangeResponse& response) const override {
    std::string out;
    for (const mvccpb::KeyValue& kv : response.kvs()) Append(out, kv);
    return out;
  }

  std::string Put(const pb::PutResponse& response) const override {
    std::string out = "OK\n";
    if (response.has_prev_kv()) Append(out, response.prev_kv());
    return out;
  }

  std::string Del(const pb::DeleteRangeResponse& response) const override {
    std::string out = fmt::format("{}\n", response.deleted());
    for (const mvccpb::KeyValue& kv : response.prev_kvs()) Append(out, kv);
    return out;
  }

  std::string Txn(const pb::TxnResponse& response) const override {
    std::string out = response.succeeded() ? "SUCCESS\n" : "FAILURE\n";
    for (const pb::ResponseOp& op : response.responses()) out += '\n' + TxnOp(op);
    return out;
  }

  std::string Watch(const pb::WatchResponse& response) const override {
    std::string out;
    for (const mvccpb::Event& event : response.events()) {
      out += event.type() == mvccpb::Event::DELETE ? "DELETE\n" : "PUT\n";
      if (event.has_prev_kv()) Append(out, event.prev_kv());
      Append(out, event.kv());
    }
    return out;
  }

  std::string LeaseGrant(const pb::LeaseGrantResponse& response) const override {
    return fmt::format("lease {:016x} granted with TTL({}s)\n", response.id(), response.ttl());
  }

  std::string LeaseRevoke(std::int64_t lease, const pb::LeaseRevokeResponse&) const override {
    return fmt::format("lease {:016x} revoked\n", lease);
  }

  std::string LeaseTimeToLive(const LeaseTime& time) const override {
    const pb::LeaseTimeToLiveResponse& left = time.left;
    if (left.ttl() == -1 && left.grantedttl() == 0) {
      return fmt::format("lease {:016x} already expired\n", left.id());
    }
    std::string out = fmt::format("lease {:016x} granted with TTL({}s), remaining({}s)", left.id(),
                                  left.grantedttl(), left.ttl());
    // --hex does not apply to these keys.
    if (time.keys_requested) out += fmt::format(", attached keys([{}])", JoinText(left.keys(), " "));
    return out + '\n';
  }

  std::string LeaseList(const pb::LeaseLeasesResponse& response) const override {
    std::string out = fmt::format("found {} leases\n", response.leases_size());
    for (const pb::LeaseStatus& lease : response.leases()) out += fmt::format("{:016x}\n", lease.id());
    return out;
  }

  std::string LeaseKeepAlive(const pb::LeaseKeepAliveResponse& response) const override {
    return fmt::format("lease {:016x} keepalived with TTL({})\n", response.id(), response.ttl());
  }

  std::string LeaseGone(std::int64_t lease) const override {
    return fmt::format("lease {:016x} expired or revoked.\n", lease);
  }

  std::string MoveLeader(std::uint64_t leader, std::uint64_t target,
                         const pb::MoveLeaderResponse&) const override {
    return fmt::format("Leadership transferred from {:x} to {:x}\n", leader, target);
  }

  std::string MemberList(const pb::MemberListResponse& response) const override {
    return Lines(MemberRows(response));
  }
  std::string Auth(std::string_view simple, const pb::ResponseHeader&,
                   const google::protobuf::Message&) const override {
    return std::string(simple);
  }
  std::string MemberChange(std::string_view summary, const google::protobuf::Message&) const override {
    return fmt::format("{}\n", Printable(summary));
  }
  // Matches Go's compact protobuf text: a space follows each field, and zero fields are omitted.
  std::string Alarms(const pb::AlarmResponse& response) const override {
    std::string out;
    for (const pb::AlarmMember& alarm : response.alarms()) {
      if (alarm.memberid() != 0) out += fmt::format("memberID:{} ", alarm.memberid());
      if (alarm.alarm() != pb::NONE) out += fmt::format("alarm:{} ", pb::AlarmType_Name(alarm.alarm()));
      out += '\n';
    }
    return out;
  }

  std::string Status(const std::vector<EndpointStatus>& endpoints) const override {
    return Lines(StatusRows(endpoints, dialect_));
  }
  std::string Hash(const std::vector<EndpointHash>& endpoints) const override {
    return Lines(HashRows(endpoints, dialect_));
  }
  std::string Snapshot(const SnapshotStatus& snapshot) const override {
    return Lines(SnapshotRows(snapshot, dialect_));
  }

  std::string Health(const std::vector<EndpointHealth>& endpoints) const override {
    std::string out;
    for (const EndpointHealth& endpoint : endpoints) {
      out += endpoint.healthy ? fmt::format("{} is healthy: successfully committed proposal: took = {}\n",
                                            Printable(endpoint.endpoint), endpoint.took)
                              : fmt::format("{} is unhealthy: failed to commit proposal: {}\n",
                                            Printable(endpoint.endpoint), Printable(endpoint.error));
    }
    return out;
  }

 private:
  void Append(std::string& out, const mvccpb::KeyValue& kv) const {
    if (!value_only_) out += (hex_ ? HexBytes(kv.key()) : kv.key()) + "\n";
    out += (hex_ ? HexBytes(kv.value()) : kv.value()) + "\n";
  }

  static std::string Lines(const Rows& rows) {
    std::string out;
    for (const std::vector<std::string>& row : rows.rows)
      out += PrintableName(absl::StrJoin(row, ", ")) + "\n";
    return out;
  }

  const bool hex_;
  const bool value_only_;
  const Dialect dialect_;
};

// For --pretty. Values are indented below their keys, so that no line of a value can pass for a key.
class PrettyPrinter final : public SimplePrinter {
 public:
  explicit PrettyPrinter(const PrinterOptions& options)
      : SimplePrinter(options.hex, options.value_only, options.dialect), options_(options) {}

  std::string Get(const pb::RangeResponse& response) const override {
    std::string out;
    for (const mvccpb::KeyValue& kv : response.kvs()) {
      if (!options_.value_only) out += QuotedUnlessPlain(kv.key()) + LeaseNote(kv.lease()) + "\n";
      if (!options_.keys_only) out += PrettyValue(kv.value(), options_.value_only ? "" : "    ");
    }
    return out;
  }

  std::string Watch(const pb::WatchResponse& response) const override {
    std::string out;
    for (const mvccpb::Event& event : response.events()) {
      const mvccpb::KeyValue& kv = event.kv();
      out += fmt::format("{} {} (revision {})\n", mvccpb::Event::EventType_Name(event.type()),
                         QuotedUnlessPlain(kv.key()), kv.mod_revision());
      if (event.type() == mvccpb::Event::PUT) {
        out += event.has_prev_kv() ? PrettyChange(event.prev_kv().value(), kv.value())
                                   : PrettyValue(kv.value(), "    ");
      } else if (event.has_prev_kv()) {
        out += PrettyValue(event.prev_kv().value(), "  - ");
      }
    }
    return out;
  }

 private:
  [[nodiscard]] std::string LeaseNote(std::int64_t lease) const {
    if (lease == 0 || options_.keys_only) return "";
    std::string left;
    if (options_.seconds_left != nullptr && options_.seconds_left->contains(lease)) {
      const std::int64_t seconds = options_.seconds_left->at(lease);
      left = seconds < 0 ? ", ended" : fmt::format(", {}s left", seconds);
    }
    return fmt::format(" (lease {:016x}{})", lease, left);
  }

  const PrinterOptions options_;
};

}  // namespace

std::unique_ptr<Printer> MakeSimplePrinter(bool hex, bool value_only, Dialect dialect) {
  return std::make_unique<SimplePrinter>(hex, value_only, dialect);
}

std::unique_ptr<Printer> MakePrettyPrinter(const PrinterOptions& options) {
  return std::make_unique<PrettyPrinter>(options);
}

}  // namespace cairn::ctl

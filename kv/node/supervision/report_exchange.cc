#include "kv/node/supervision/report_exchange.h"

#include <memory>
#include <optional>
#include <utility>

#include "etcd/rpc.pb.h"
#include "raft/base/status.h"

namespace cairn::kv::node {
namespace {

constexpr char kStatusPath[] = "/etcdserverpb.Maintenance/Status";

// For etcd, or a member that converts etcd's files. Only a server with data rejects the
// call for lack of a user, or does not serve it. Nullopt: no response.
std::optional<bool> HasDataByStatus(const absl::Status& status,
                                    const etcdserverpb::StatusResponse& response) {
  if (status.ok() && response.has_header()) return response.raftindex() > 0;
  const bool is_rejected = absl::IsInvalidArgument(status) || absl::IsPermissionDenied(status) ||
                           absl::IsUnauthenticated(status) || absl::IsUnimplemented(status);
  // gRPC gives these codes also to a proxy's HTTP errors.
  if (!is_rejected || MessageOf(status).starts_with("Received http2 header with status")) return std::nullopt;
  return true;
}

// Shared with its call in flight.
class ReportExchange : public std::enable_shared_from_this<ReportExchange> {
 public:
  ReportExchange(PeerCaller& caller, supervisor::Acts::Call call,
                 std::function<void(absl::StatusOr<v1::PeerReport>)> done)
      : caller_(caller), call_(std::move(call)), done_(std::move(done)) {}

  void Begin() { Send(kExchangePath, call_.request, report_, &ReportExchange::OnExchanged); }

 private:
  void Send(const char* path, const google::protobuf::MessageLite& request,
            google::protobuf::MessageLite& response, void (ReportExchange::*ended)(const absl::Status&)) {
    caller_.Begin(call_.url,
                  {.path = path, .message = request, .timeout = deadline_ - PeerCaller::Clock::now()},
                  response, std::bind_front(ended, shared_from_this()));
  }

  void OnExchanged(const absl::Status& status) {
    if (status.ok()) return done_(std::move(report_));
    report_.Clear();
    if (absl::IsUnavailable(status) && call_.request.has_probe())
      return Send(kProbePath, call_.request.probe(), *report_.mutable_probe(), &ReportExchange::OnProbed);
    if (!absl::IsUnimplemented(status)) return done_(status);
    if (!call_.asks_status || !call_.request.has_survey()) return done_(std::move(report_));
    Send(kStatusPath, etcdserverpb::StatusRequest(), status_response_, &ReportExchange::OnStatus);
  }

  void OnProbed(const absl::Status& status) {
    if (!status.ok()) return done_(status);
    // A probe is too little to judge a member by. The next call gets its whole report.
    if (report_.probe().state() == v1::MemberProbe::RUNNING)
      return done_(absl::UnavailableError("the member has just started"));
    done_(std::move(report_));
  }

  void OnStatus(const absl::Status& status) {
    const std::optional<bool> has_data = HasDataByStatus(status, status_response_);
    if (!has_data) return done_(absl::UnavailableError(status.message()));
    report_.set_has_data(*has_data);
    done_(std::move(report_));
  }

  PeerCaller& caller_;
  const supervisor::Acts::Call call_;
  const std::function<void(absl::StatusOr<v1::PeerReport>)> done_;
  const supervisor::Time deadline_ = PeerCaller::Clock::now() + supervisor::Timing::kCall;
  v1::PeerReport report_;
  etcdserverpb::StatusResponse status_response_;
};

}  // namespace

void ExchangeReports(PeerCaller& caller, supervisor::Acts::Call call,
                     std::function<void(absl::StatusOr<v1::PeerReport>)> done) {
  std::make_shared<ReportExchange>(caller, std::move(call), std::move(done))->Begin();
}

}  // namespace cairn::kv::node

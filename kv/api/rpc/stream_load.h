#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "kv/api/protocol/call_stream.h"
#include "kv/telemetry/usage/load_meter.h"

namespace cairn::kv::api {

// Adds up a stream's load while its prefix stays the same, so that a message costs no update of the sketches.
class StreamLoad {
 public:
  // `user` must outlive this object.
  StreamLoad(usage::LoadMeter::Shard& shard, const CallContext& context, std::string_view user)
      : shard_(shard), connection_(context.connection), user_(user), flow_(connection_->FlowOf(user)) {}
  ~StreamLoad() { Flush(); }
  StreamLoad(const StreamLoad&) = delete;
  StreamLoad& operator=(const StreamLoad&) = delete;

  void SetKey(std::string_view key);  // For the load that is added from now on.
  void Add(const usage::Load& load) { pending_.Add(load); }
  void Flush();
  [[nodiscard]] raft::Flow flow() const { return flow_; }

 private:
  usage::LoadMeter::Shard& shard_;
  const std::shared_ptr<ClientConnection> connection_;
  const std::string_view user_;
  const raft::Flow flow_;
  std::string prefix_;
  usage::Load pending_;
};

}  // namespace cairn::kv::api

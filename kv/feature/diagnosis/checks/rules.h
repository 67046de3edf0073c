#pragma once

#include <optional>
#include <string>
#include <vector>

#include "cairn/diagnosis.pb.h"
#include "kv/feature/diagnosis/checks/commands.h"

namespace cairn::kv::diagnosis {

// The client's own observations, which no member report contains.
struct ClientView {
  struct FailedEndpoint {
    std::string name;
    std::string error;
    std::optional<cairn::v1::MemberDetails::Certificate> certificate = {};  // From ProbeCertificate().
  };
  ConnectionFlags flags = {};
  std::vector<FailedEndpoint> failed_endpoints = {};
};

// Recomputes the findings from the member reports, most severe first. Without reports it diagnoses the failed
// endpoints: an expired certificate, or a login that needs a quorum.
void Evaluate(cairn::v1::DiagnoseResponse& cluster, const ClientView& client = {});

// Whether there are only notes.
bool IsHealthy(const cairn::v1::DiagnoseResponse& cluster);

}  // namespace cairn::kv::diagnosis

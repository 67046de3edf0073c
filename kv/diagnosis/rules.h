#pragma once

#include <string>

#include "cairn/diagnosis.pb.h"

namespace cairn::kv::diagnosis {

// Replaces the findings by those that follow from the member reports, most severe first.
void Evaluate(cairn::v1::DiagnoseResponse& cluster);

// Whether there are only notes.
bool IsHealthy(const cairn::v1::DiagnoseResponse& cluster);

// Also for a caller that has no reports, because a login needs a quorum.
cairn::v1::DiagnosisFinding NoQuorum(const std::string& evidence);

// For what only a client sees: a member that runs, but does not respond at `endpoint`.
cairn::v1::DiagnosisFinding EndpointUnreachable(const std::string& endpoint, const std::string& error);

}  // namespace cairn::kv::diagnosis

#pragma once

#include <string>
#include <vector>

#include "cairn/diagnosis.pb.h"
#include "kv/api/backend/backend.h"
#include "kv/feature/diagnosis/checks/history.h"

namespace cairn::kv::diagnosis {

// Collects this member's state for a diagnosis.

CounterSample TakeSample(const api::Backend& backend);

// Only the plaintext listeners. Resolves host names, so it may block.
cairn::v1::MemberDetails DescribeListeners(const std::vector<ListenAddress>& of_clients,
                                           const std::vector<ListenAddress>& of_peers);

// Adds all but the listeners, the history, the links' errors and the parts' reports. Blocks for half a second
// if a watcher is behind.
void DescribeState(const api::Backend& backend, cairn::v1::MemberDetails& details);

// The size of all current keys and values, extrapolated from those read within 200 ms. 0 on an error.
std::int64_t EstimateLiveBytes(Reader& reader);

}  // namespace cairn::kv::diagnosis

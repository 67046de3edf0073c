#pragma once

#include <chrono>
#include <optional>
#include <string>

#include "cairn/diagnosis.pb.h"

namespace cairn::kv::diagnosis {

inline constexpr std::chrono::milliseconds kCertificateProbeTimeout{500};

// If a call to `url` (https://HOST:PORT or HOST:PORT) failed with a TLS `error`, returns the earliest expiry
// in the server's chain; the error does not show which side's certificate is at fault. The chain is not
// verified, so the handshake is abandoned once it has arrived.
std::optional<cairn::v1::MemberDetails::Certificate> ProbeCertificate(
    const std::string& url, const std::string& error, std::chrono::steady_clock::time_point deadline);

}  // namespace cairn::kv::diagnosis

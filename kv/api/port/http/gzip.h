#pragma once

#include <absl/status/statusor.h>

#include <string>
#include <string_view>

// Compresses and decompresses whole messages in memory. Pure functions.
namespace cairn::kv::api {

std::string Gzip(std::string_view bytes);

// ResourceExhausted as soon as the result exceeds `limit`; InvalidArgument if `packed` is not gzip.
absl::StatusOr<std::string> Gunzip(std::string_view packed, std::size_t limit);

// Whether a value of Accept-Encoding allows gzip.
[[nodiscard]] bool AcceptsGzip(std::string_view accept_encoding);

}  // namespace cairn::kv::api

#pragma once

#include <absl/status/statusor.h>

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

// etcdctl is a Go program; to be equal to it byte for byte some of its text has to be made as Go makes it.
namespace cairn::ctl {

// Like Go's %q: double quotes, escapes for what cannot be printed, UTF-8 left as it is.
std::string Quoted(std::string_view bytes);

// For a terminal: control characters and bytes that are not UTF-8 are escaped as by Quoted(), without quotes.
std::string Printable(std::string_view bytes);
// The same, but line breaks and tabs stay.
std::string PrintableLines(std::string_view bytes);
// For output that scripts read too. As Printable(), but NUL and the letters of Latin-1 stay: a terminal does
// not act on them.
std::string PrintableName(std::string_view bytes);

// Reads a double-quoted Go string at the beginning of `text`: its bytes, and how many characters it took.
struct Unquoted {
  std::string bytes;
  std::size_t length = 0;
};
std::optional<Unquoted> Unquote(std::string_view text);

// A whole number as Go's strconv.ParseInt and ParseUint read it, and their words for what is none.
absl::StatusOr<std::int64_t> ParseInt(std::string_view text, int base);
absl::StatusOr<std::uint64_t> ParseUint(std::string_view text, int base);

// "1.071489ms", "2.5s", "1m0s": Go's time.Duration.
std::string GoDuration(std::int64_t nanoseconds);

// "20 kB", "1.5 MB": powers of 1000, two digits.
std::string HumanBytes(std::uint64_t bytes);

// Each byte as \x and two digits.
std::string HexBytes(std::string_view bytes);

std::string Base64(std::string_view bytes);

}  // namespace cairn::ctl

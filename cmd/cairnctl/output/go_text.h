#pragma once

#include <absl/status/statusor.h>

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

// Go's text formatting and parsing, needed to match etcdctl's output byte for byte.
namespace cairn::ctl {

// Like Go's %q: adds double quotes, escapes unprintable characters, and keeps other UTF-8.
std::string Quoted(std::string_view bytes);
// Quotes all but a plain word, so that a name cannot pass for other columns.
std::string QuotedUnlessPlain(std::string_view bytes);

// For a terminal: control characters and bytes that are not UTF-8 are escaped as by Quoted(), without quotes.
std::string Printable(std::string_view bytes);
// Like Printable(), but keeps line breaks and tabs.
std::string PrintableLines(std::string_view bytes);
// Like Printable(), for output that scripts also read: keeps NUL and Latin-1 letters, which are harmless.
std::string PrintableName(std::string_view bytes);

// A double-quoted Go string read from the start of a text: its value and the length consumed.
struct Unquoted {
  std::string bytes;
  std::size_t length = 0;
};
std::optional<Unquoted> Unquote(std::string_view text);

// Like Go's strconv.ParseInt and ParseUint, including their error messages.
absl::StatusOr<std::int64_t> ParseInt(std::string_view text, int base);
absl::StatusOr<std::uint64_t> ParseUint(std::string_view text, int base);

// "1.071489ms", "2.5s", "1m0s": Go's time.Duration.
std::string GoDuration(std::int64_t nanoseconds);

// "20 kB", "1.5 MB": powers of 1000, two digits.
std::string HumanBytes(std::uint64_t bytes);

// "1 key", "2 keys".
std::string KeyCount(std::int64_t keys);

// Each byte as \x and two digits.
std::string HexBytes(std::string_view bytes);

std::string Base64(std::string_view bytes);

}  // namespace cairn::ctl

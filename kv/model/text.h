#pragma once

#include <string>
#include <string_view>

// Escaping for user-supplied text, such as names and paths, which may contain any bytes.
namespace cairn::kv {

// Has `escape` write each control character, line separator and bidirectional override, and writes a byte
// that is not UTF-8 as \xNN. `keep` can exempt one, given its first byte and whether it is UTF-8.
std::string EscapeControls(std::string_view text, void (*escape)(std::string& out, char32_t point),
                           bool (*keep)(unsigned char byte, bool valid));

// For one line of a terminal or a log. Control characters, line separators and bidirectional overrides become
// \n, \t, \r or \uXXXX, and bytes that are not UTF-8 become \xNN. All else is unchanged.
std::string EscapeUnprintable(std::string_view text);

// For a protobuf string, which must be UTF-8: only the bytes that are not become \xNN.
std::string EscapeInvalidUtf8(std::string_view text);

// A printable JSON string, with its quotes. A byte that is not UTF-8 becomes the four characters \xNN.
std::string JsonString(std::string_view text);

// One printable word that a shell expands to `text`.
std::string ShellWord(std::string_view text);

}  // namespace cairn::kv

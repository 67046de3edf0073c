#include "raft/utf8/utf8.h"

#include <boost/locale/utf.hpp>
#include <iterator>

namespace cairn {

namespace utf = boost::locale::utf;

std::pair<std::size_t, char32_t> DecodeUtf8(std::string_view text) {
  const char* end = text.data();
  const utf::code_point point = utf::utf_traits<char>::decode(end, text.data() + text.size());
  if (point == utf::illegal || point == utf::incomplete) return {0, 0};
  return {end - text.data(), point};
}

bool IsUtf8(std::string_view text) {
  while (const std::size_t length = DecodeUtf8(text).first) text.remove_prefix(length);
  return text.empty();
}

void AppendUtf8(std::string& out, char32_t point) {
  utf::utf_traits<char>::encode(point, std::back_inserter(out));
}

}  // namespace cairn

#include "kv/client/hosts_file.h"

#include <absl/strings/match.h>

#include <sstream>
#include <string>

namespace cairn::kv::client {

bool ListsHost(std::istream& hosts, std::string_view name) {
  for (std::string line; std::getline(hosts, line);) {
    std::istringstream words(line.substr(0, line.find('#')));
    std::string word;
    words >> word;  // The address.
    while (words >> word) {
      if (absl::EqualsIgnoreCase(word, {name.data(), name.size()})) return true;
    }
  }
  return false;
}

}  // namespace cairn::kv::client

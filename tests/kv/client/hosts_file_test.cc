#include "kv/client/hosts_file.h"

#include <gtest/gtest.h>

#include <sstream>

namespace cairn::kv::client {
namespace {

TEST(HostsFile, ListsNamesAndAliasesButNoAddressesOrComments) {
  const auto lists = [](const char* name) {
    std::istringstream hosts(
        "# 10.0.0.9 old\n\n10.0.0.1\tStore.Example s1#gone\r\n  ::1 six\r\n10.0.0.2 last");
    return ListsHost(hosts, name);
  };
  for (const char* name : {"store.example", "S1", "six", "last"}) EXPECT_TRUE(lists(name)) << name;
  for (const char* name : {"old", "gone", "store", "10.0.0.1", "#", ""}) EXPECT_FALSE(lists(name)) << name;
}

}  // namespace
}  // namespace cairn::kv::client

#include "kv/tls/address_lookup.h"

#include <gmock/gmock.h>

namespace cairn::kv::tls {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;

TEST(AddressLookup, TheHostsFileGivesEveryAliasOnEveryLine) {
  constexpr std::string_view kHosts =
      "10.0.0.1 a a.test # b\n#10.0.0.1 c\n10.0.0.11 d\n\n\t10.0.0.1\te\r\n10.0.0.1\nfd00:0::1 f\nnonsense g";
  EXPECT_THAT(NamesInHostsFile(kHosts, "10.0.0.1"), ElementsAre("a", "a.test", "e"));
  EXPECT_THAT(NamesInHostsFile(kHosts, "fd00::1"), ElementsAre("f"));
  EXPECT_THAT(NamesInHostsFile(kHosts, "other"), IsEmpty());
}

TEST(AddressLookup, ADnsResponseGivesEveryPointerRecord) {
  using std::string_literals::operator""s;
  const std::string header = "\0\1\x81\x80\0\0\0\3\0\0\0\0"s;  // Three records, and no question.
  const auto record = [](char type, const std::string& target) {
    return "\0\0"s + type + "\0\1\0\0\0\0\0"s + static_cast<char>(target.size()) + target;
  };
  const std::string response =
      header + record(5, "\1x\0"s) + record(12, "\1a\4test\0"s) + record(12, "\1b\0"s);
  EXPECT_THAT(NamesInDnsResponse(response), ElementsAre("a.test", "b"));
  EXPECT_THAT(NamesInDnsResponse(response.substr(0, 30)), IsEmpty());
}

}  // namespace
}  // namespace cairn::kv::tls

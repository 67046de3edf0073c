#include <gtest/gtest.h>

#include "cmd/cairnctl/cli/exit_code.h"
#include "cmd/cairnctl/commands/lease/lease.h"
#include "kv/client/failure.h"
#include "raft/base/status.h"

namespace cairn::ctl {
namespace {

TEST(LeaseArgument, IsInHexadecimal) {
  EXPECT_EQ(*LeaseArgument({"32695410dcc0ca06"}, ""), 0x32695410dcc0ca06);
  EXPECT_EQ(*LeaseArgument({"-7b"}, ""), -0x7b);
}

TEST(LeaseArgument, ErrorsMatchEtcdctl) {
  for (const std::vector<std::string>& arguments :
       {std::vector<std::string>{}, std::vector<std::string>{"1", "2"}}) {
    const absl::Status status = LeaseArgument(arguments, "one, please").status();
    EXPECT_EQ(MessageOf(status), "one, please");
    EXPECT_EQ(ExitCodeOf(status), kBadArguments);
  }
  const absl::Status status = LeaseArgument({"xyz"}, "").status();
  EXPECT_EQ(MessageOf(status),
            "bad lease ID arg (strconv.ParseInt: parsing \"xyz\": invalid syntax), expecting ID in Hex");
  EXPECT_EQ(ExitCodeOf(status), kBadArguments);
}

TEST(FailedTo, KeepsCodeAndPayloads) {
  const absl::Status why = kv::client::ToStatus({.code = absl::StatusCode::kNotFound,
                                                 .message = "etcdserver: requested lease not found",
                                                 .endpoint = "a:1",
                                                 .advice = "look"});
  const absl::Status status = FailedTo("revoke lease", why);
  EXPECT_TRUE(absl::IsNotFound(status));
  EXPECT_EQ(MessageOf(status), "failed to revoke lease (etcdserver: requested lease not found)");
  EXPECT_EQ(kv::client::EndpointOf(status), "a:1");
  EXPECT_EQ(kv::client::AdviceOf(status), "look");
  EXPECT_EQ(ExitCodeOf(status), kError);
}

TEST(BadConnection, HasACodeOfItsOwn) {
  const absl::Status status = BadConnection(absl::UnavailableError("cannot connect"));
  EXPECT_EQ(ExitCodeOf(status), kBadConnection);
  EXPECT_EQ(MessageOf(status), "cannot connect");
}

}  // namespace
}  // namespace cairn::ctl

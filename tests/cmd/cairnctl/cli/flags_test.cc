#include "cmd/cairnctl/cli/flags.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <set>

#include "cmd/cairnctl/cli/command.h"
#include "cmd/cairnctl/cli/exit_code.h"
#include "cmd/cairnctl/cli/global_options.h"
#include "kv/config/flag_syntax.h"
#include "raft/base/status.h"

namespace cairn::ctl {
namespace {

using std::chrono::milliseconds;
using Words = std::vector<std::string>;

struct Flags {
  bool prefix = false;
  std::int64_t limit = 0;
  std::string format = "simple";
  milliseconds timeout{5000};
  FlagSet set;
  Flags() {
    set.Add("prefix", &prefix, "")
        .Add("limit", &limit, "")
        .Add("write-out", &format, "", {}, 'w')
        .Add("timeout", &timeout, "");
  }
  std::string ErrorOf(const Words& words) { return std::string(MessageOf(set.Parse(words).status())); }
};

TEST(FlagSet, MixesFlagsAndArguments) {
  Flags flags;
  const auto parsed = flags.set.Parse({"a", "--prefix", "b", "--limit", "3", "--write-out=json"});
  ASSERT_TRUE(parsed.ok());
  EXPECT_EQ(parsed->arguments, (Words{"a", "b"}));
  EXPECT_TRUE(flags.prefix);
  EXPECT_EQ(flags.limit, 3);
  EXPECT_EQ(flags.format, "json");
  EXPECT_TRUE(flags.set.IsSet("limit"));
  EXPECT_FALSE(flags.set.IsSet("timeout"));
}

TEST(FlagSet, ValuesAreNotSplit) {
  Flags flags;
  const auto parsed = flags.set.Parse({"[1,2]", "{}", "%%", "", "a,b", "-"});
  ASSERT_TRUE(parsed.ok());
  EXPECT_EQ(parsed->arguments, (Words{"[1,2]", "{}", "%%", "", "a,b", "-"}));
}

TEST(FlagSet, TwoDashesEndTheFlags) {
  Flags flags;
  const auto parsed = flags.set.Parse({"a", "--", "--prefix", "-w"});
  ASSERT_TRUE(parsed.ok());
  EXPECT_EQ(parsed->arguments, (Words{"a", "--prefix", "-w"}));
  EXPECT_TRUE(parsed->dashes);
  EXPECT_EQ(parsed->before_dashes, 1U);
  EXPECT_FALSE(flags.prefix);
}

TEST(FlagSet, ShortFormsTakeTheirValueInThreeWays) {
  for (const Words& words : {Words{"-w", "json"}, Words{"-wjson"}, Words{"-w=json"}}) {
    Flags flags;
    ASSERT_TRUE(flags.set.Parse(words).ok());
    EXPECT_EQ(flags.format, "json");
  }
}

TEST(FlagSet, SwitchesCanBeSwitchedOff) {
  Flags flags;
  flags.prefix = true;
  ASSERT_TRUE(flags.set.Parse({"--prefix=false", "x"}).ok());
  EXPECT_FALSE(flags.prefix);
}

TEST(FlagSet, ErrorsNameTheCause) {
  Flags flags;
  EXPECT_EQ(flags.ErrorOf({"--bogus=1"}), "unknown flag: --bogus");
  EXPECT_EQ(flags.ErrorOf({"-x"}), "unknown shorthand flag: 'x' in -x");
  EXPECT_EQ(flags.ErrorOf({"--limit"}), "flag needs an argument: --limit");
  EXPECT_EQ(flags.ErrorOf({"--limit", "x"}),
            "invalid argument \"x\" for \"--limit\": expected a whole number");
  EXPECT_EQ(flags.ErrorOf({"--prefix=maybe"}),
            "invalid argument \"maybe\" for \"--prefix\": expected true or false");
}

TEST(Duration, ParsesGoSyntax) {
  const auto parse = [](const char* text) { return kv::ParseMilliseconds(text, kv::FlagDialect::kClient); };
  EXPECT_EQ(parse("5s"), 5000);
  EXPECT_EQ(parse("1m30s"), 90'000);
  EXPECT_EQ(parse("1.5s"), 1500);
  EXPECT_EQ(parse("250ms"), 250);
  EXPECT_EQ(parse("+5us"), 1) << "0 would mean off";
  EXPECT_EQ(parse("2000\u00b5s"), 2);
  for (const char* bad : {"", "5", "s", "5x", "-1s", "inf", "2000000000s", "nans"})
    EXPECT_FALSE(parse(bad).has_value()) << bad;
  EXPECT_EQ(DurationText(milliseconds(90'500)), "1m30.5s");
  EXPECT_EQ(DurationText(milliseconds(20)), "20ms");
}

TEST(GlobalOptions, OurVariablesComeBeforeEtcdctls) {
  GlobalOptions options;
  FlagSet set;
  options.AddTo(set);
  const absl::Status status =
      SetFromEnvironment(set, [](const std::string& name) -> std::optional<std::string> {
        if (name == "CAIRNCTL_ENDPOINTS") return "a:1";
        if (name == "ETCDCTL_ENDPOINTS") return "b:2";
        if (name == "ETCDCTL_WRITE_OUT") return "json";
        return std::nullopt;
      });
  ASSERT_TRUE(status.ok());
  EXPECT_EQ(options.endpoints, "a:1");
  EXPECT_EQ(options.format, "json");
}

TEST(GlobalOptions, AnEmptyVariableCountsAsAbsent) {
  GlobalOptions options;
  FlagSet set;
  options.AddTo(set);
  const absl::Status status =
      SetFromEnvironment(set, [](const std::string& name) -> std::optional<std::string> {
        if (name == "CAIRNCTL_ENDPOINTS" || name == "ETCDCTL_DIAL_TIMEOUT") return "";
        if (name == "ETCDCTL_ENDPOINTS") return "b:2";
        return std::nullopt;
      });
  ASSERT_TRUE(status.ok()) << status;
  EXPECT_EQ(options.endpoints, "b:2");
  EXPECT_EQ(options.dial_timeout, milliseconds(2000));
}

TEST(GlobalOptions, UserIsSplitAtItsFirstColonUnlessThereIsAPassword) {
  const UserPassword split = ResolveCredentials({.user = "a:b:c"}, PasswordSource::kStdin).value();
  EXPECT_EQ(split.user, "a");
  EXPECT_EQ(split.password, "b:c");
  EXPECT_EQ(ResolveCredentials({.user = "a:b", .password = "c"}, PasswordSource::kStdin).value().user, "a:b");
  EXPECT_EQ(ExitCodeOf(ResolveCredentials({.user = ":b"}, PasswordSource::kStdin).status()), kBadArguments);
}

TEST(GlobalOptions, TlsIsOffUntilAFlagAsksForIt) {
  for (const char* flag : {"--insecure-transport=false", "--insecure-skip-tls-verify"}) {
    GlobalOptions options;
    FlagSet set;
    options.AddTo(set);
    EXPECT_EQ(options.tls.Load().value(), nullptr);
    ASSERT_TRUE(set.Parse({flag}).ok());
    EXPECT_NE(options.tls.Load().value(), nullptr) << flag;
  }
}

TEST(GlobalOptions, IncludeAllFlagsOfEtcdctl) {
  GlobalOptions options;
  FlagSet set;
  options.AddTo(set);
  std::set<std::string> names;
  for (const FlagSet::Flag& flag : set.flags()) names.insert(flag.name);
  EXPECT_EQ(names.erase("context"), 1U);  // Ours.
  // Of etcdctl 3.4 to 3.6 (etcdctl/ctlv3/ctl.go).
  EXPECT_EQ(names, (std::set<std::string>{"cacert",
                                          "cert",
                                          "command-timeout",
                                          "debug",
                                          "dial-timeout",
                                          "discovery-srv",
                                          "discovery-srv-name",
                                          "endpoints",
                                          "hex",
                                          "insecure-discovery",
                                          "insecure-skip-tls-verify",
                                          "insecure-transport",
                                          "keepalive-time",
                                          "keepalive-timeout",
                                          "key",
                                          "max-recv-bytes",
                                          "max-request-bytes",
                                          "password",
                                          "user",
                                          "write-out"}));
}

TEST(ExitCodes, FailureIsPrintedOnceAndKeepsItsCode) {
  CommandContext context{GlobalOptions()};
  ::testing::internal::CaptureStderr();
  EXPECT_EQ(ExitCodeOf(context.Report(absl::OkStatus())), kSuccess);
  EXPECT_EQ(ExitCodeOf(context.Report(context.Report(BadArguments("no key")))), kBadArguments);
  EXPECT_EQ(ExitCodeOf(context.Report(ExitWith(42))), 42);
  EXPECT_EQ(::testing::internal::GetCapturedStderr(), "Error: no key\n");
}

struct CommandFlags {
  const char* path;
  std::set<std::string> names;
};

TEST(Commands, TakeTheFlagsOfEtcdctl) {
  // Of etcdctl 3.4 to 3.6 (etcdctl/ctlv3/command/).
  const std::vector<CommandFlags> of_etcdctl = {
      {.path = "get",
       .names = {"consistency", "count-only", "from-key", "keys-only", "limit", "max-create-rev",
                 "max-mod-rev", "min-create-rev", "min-mod-rev", "order", "prefix", "print-value-only", "rev",
                 "sort-by", "stream", "pretty", "must-exist", "summary"}},  // The last four are ours.
      // The file, the TTL and the conditions are ours.
      {.path = "put",
       .names = {"from-file", "ignore-lease", "ignore-value", "lease", "prev-kv", "raw", "ttl", "if-absent",
                 "if-rev", "if-value"}},
      {.path = "del", .names = {"from-key", "lease", "limit", "prefix", "prev-kv", "range"}},
      {.path = "txn", .names = {"interactive"}},
      // The last four are ours.
      {.path = "watch",
       .names = {"interactive", "prefix", "prev-kv", "progress-notify", "rev", "pretty", "initial", "count",
                 "timeout"}},
      {.path = "compaction", .names = {"latest", "physical"}},
      {.path = "lease grant", .names = {"id"}},  // Ours; etcdctl leaves the choice to the server.
      {.path = "lease revoke", .names = {}},
      {.path = "lease timetolive", .names = {"keys"}},
      {.path = "lease list", .names = {}},
      {.path = "lease keep-alive", .names = {"once"}},
      {.path = "lock", .names = {"ttl", "timeout", "kill-after"}},             // The first is etcdctl's.
      {.path = "elect", .names = {"listen", "ttl", "timeout", "kill-after"}},  // Likewise.
      {.path = "alarm list", .names = {}},
      {.path = "alarm disarm", .names = {}},
      {.path = "defrag", .names = {"cluster", "data-dir"}},
      {.path = "check", .names = {"cluster", "data-dir", "wal-dir"}},  // Ours.
      // The duration is ours.
      {.path = "check perf", .names = {"auto-compact", "auto-defrag", "duration", "load", "prefix"}},
      {.path = "make-mirror",
       .names = {"dest-cacert", "dest-cert", "dest-insecure-transport", "dest-key", "dest-password",
                 "dest-prefix", "dest-user", "max-txn-ops", "no-dest-prefix", "prefix", "rev"}},
      {.path = "member list", .names = {"consistency"}},
      {.path = "member add", .names = {"learner", "peer-urls"}},
      {.path = "member remove", .names = {}},
      {.path = "member update", .names = {"peer-urls"}},
      {.path = "member promote", .names = {}},
      {.path = "member replace", .names = {"name", "timeout"}},       // Ours.
      {.path = "endpoint status", .names = {"cluster", "versions"}},  // The last is ours.
      {.path = "endpoint health", .names = {"cluster"}},
      {.path = "endpoint hashkv", .names = {"cluster", "rev"}},
      {.path = "move-leader", .names = {}},
      {.path = "snapshot save", .names = {"archive-key-file", "consistency"}},
      {.path = "snapshot status", .names = {"archive-key-file"}},
      {.path = "snapshot restore",  // The archive and the moment are ours.
       .names = {"archive", "archive-history", "archive-key-file", "bump-revision", "data-dir",
                 "initial-advertise-peer-urls", "initial-cluster", "initial-cluster-token", "mark-compacted",
                 "name", "skip-hash-check", "to", "wal-dir"}},
      {.path = "version", .names = {}},
  };
  const CliCommands commands = AllCommands();
  for (const CommandFlags& expected : of_etcdctl) {
    const auto command = std::find_if(commands.begin(), commands.end(),
                                      [&](const auto& each) { return each->usage.path == expected.path; });
    ASSERT_NE(command, commands.end()) << expected.path;
    FlagSet set;
    (*command)->bind(set);
    std::set<std::string> names;
    for (const FlagSet::Flag& flag : set.flags()) names.insert(flag.name);
    EXPECT_EQ(names, expected.names) << expected.path;
  }
}

}  // namespace
}  // namespace cairn::ctl

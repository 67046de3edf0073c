#include "kv/config/make_settings.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "kv/config/program_name.h"
#include "kv/datadir/identity.h"
#include "raft/base/status.h"

namespace cairn::kv {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;

absl::StatusOr<Settings> Make(const std::vector<std::string>& arguments) {
  const auto flags = ParseFlags(arguments, {});
  EXPECT_TRUE(flags.ok()) << flags.status();
  return MakeSettings(*flags);
}

std::string SettingsError(const std::vector<std::string>& arguments) {
  const auto settings = Make(arguments);
  EXPECT_FALSE(settings.ok());
  return settings.ok() ? "" : std::string(MessageOf(settings.status()));
}

TEST(Settings, FollowFlags) {
  EXPECT_FALSE(Make({})->follow.has_value());
  EXPECT_THAT(Make({"--follow-etcd=a:1, https://b:2/"})->follow->endpoints,
              ElementsAre("http://a:1", "https://b:2"));
  EXPECT_THAT(Make({"--follow-etcd=a:1", "--follow-etcd-cacert=ca"})->follow->endpoints,
              ElementsAre("https://a:1"));
  EXPECT_THAT(SettingsError({"--follow-etcd=http://a:1", "--follow-etcd-cacert=ca"}),
              HasSubstr("use https://"));
  EXPECT_THAT(SettingsError({"--follow-etcd=a"}), HasSubstr("port is missing"));
  EXPECT_THAT(SettingsError({"--follow-etcd=http://u:secret@a:1"}), testing::Not(HasSubstr("secret")));
  EXPECT_EQ(SettingsError({"--follow-etcd-cacert=ca"}), "--follow-etcd-cacert needs --follow-etcd");
  for (const std::string half : {"cert", "key", "user", "password-file"})
    EXPECT_THAT(SettingsError({"--follow-etcd=a:1", "--follow-etcd-" + half + "=x"}),
                HasSubstr(half + " needs"));
}

TEST(Settings, KeepaliveFlagsHaveEtcdsMeaning) {
  const auto times = [](const std::string& least, const std::string& interval, const std::string& timeout) {
    const Settings settings =
        Make({"--grpc-keepalive-min-time=" + least, "--grpc-keepalive-interval=" + interval,
              "--grpc-keepalive-timeout=" + timeout})
            .value();
    return std::vector{settings.keepalive_min_time.count(), settings.keepalive_interval.count(),
                       settings.keepalive_timeout.count()};
  };
  EXPECT_THAT(times("1s", "30s", "3s"), ElementsAre(1000, 30'000, 3000));
  EXPECT_THAT(times("0", "0", "3s"), ElementsAre(5000, 7'200'000, 20'000));
  EXPECT_THAT(times("1m", "30s", "3s"), ElementsAre(5000, 30'000, 3000));
  EXPECT_THAT(times("1ns", "30s", "0s"), ElementsAre(1, 7'200'000, 20'000));
  EXPECT_THAT(times("1s", "1ms", "2562047h"), ElementsAre(1000, 1000, 31'536'000'000));
  EXPECT_THAT(times("-1s", "-1s", "-1s"), ElementsAre(5000, 7'200'000, 20'000));
}

TEST(Settings, AStreamLimitOutOfRangeGivesTheHighest) {
  EXPECT_EQ(Make({"--max-concurrent-streams=7"})->max_concurrent_streams, 7);
  for (const std::string value : {"0", "4294967295", "-1"})
    EXPECT_EQ(Make({"--max-concurrent-streams=" + value})->max_concurrent_streams, 65536) << value;
}

TEST(Settings, EtcdsDefaultsYieldToFlags) {
  FlagValues flags = ParseFlags(std::vector<std::string>{"--name=n", "--heartbeat-interval=20"}, {}).value();
  UseEtcdDefaults(flags);
  const Settings settings = MakeSettings(flags).value();
  EXPECT_EQ(settings.data_directory, "n.etcd");
  EXPECT_EQ(settings.heartbeat_interval.count(), 20);
  EXPECT_EQ(settings.election_timeout.count(), 1000);
  EXPECT_TRUE(std::holds_alternative<kv::KeepAll>(settings.retention));
}

TEST(Settings, EtcdsDefaultDirectoryIsUsedIfOnlyItHasData) {
  EXPECT_EQ(MakeSettings({}, [](const std::string& path) { return path == "default.etcd"; })->log_directory,
            "default.etcd/log");
  EXPECT_EQ(MakeSettings({}, [](const std::string&) { return true; })->data_directory, "default.cairn");
}

TEST(Settings, FeatureGatesAreExplainedAndNeverRejected) {
  const FlagValues flags =
      ParseFlags(
          std::vector<std::string>{
              "--feature-gates=InitialCorruptCheck = true,,SetMemberLocalAddr=1,New=false,LeaseCheckpoint"},
          {})
          .value();
  EXPECT_THAT(flags.notices(), ElementsAre(HasSubstr("InitialCorruptCheck")));
  EXPECT_THAT(flags.warnings(), ElementsAre(HasSubstr("cannot honour SetMemberLocalAddr"),
                                            HasSubstr("cannot honour New"), HasSubstr("not NAME=true")));
  EXPECT_TRUE(MakeSettings(flags).ok());
}

TEST(Settings, TracingIsCheckedOnlyWhenItIsOn) {
  for (const std::string bad :
       {"--distributed-tracing-sampling-rate=1000001", "--distributed-tracing-sampling-rate=-1"}) {
    EXPECT_TRUE(Make({bad}).ok()) << bad;
    EXPECT_THAT(Make({"--enable-distributed-tracing", bad}).status().ToString(),
                HasSubstr(bad.substr(0, bad.find('='))));
  }
  const Settings off =
      Make({"--enable-distributed-tracing", "--distributed-tracing-address=https://collector"}).value();
  EXPECT_EQ(off.trace.collector, "");
  EXPECT_THAT(off.warnings, testing::Contains(HasSubstr("tracing is off")));
}

TEST(Settings, MalformedNumbersAreRejectedByName) {
  for (const std::string bad :
       {"--distributed-tracing-sampling-rate=0.01", "--warning-unary-request-duration=",
        "--experimental-warning-apply-duration=7", "--auth-token-ttl=5m", "--bcrypt-cost="}) {
    EXPECT_THAT(ParseFlags(std::vector{bad}, {}).status().ToString(),
                HasSubstr(bad.substr(0, bad.find('=')) + " is '"));
  }
  EXPECT_EQ(Make({"--warning-apply-duration=+1s5000\u03bcs"}).value().trace.slow_execution.count(), 1005);
}

TEST(Settings, ListsAreReadWholeOrRejected) {
  EXPECT_THAT(Make({"--host-whitelist=a, b\r"}).value().http_hosts, ElementsAre("a", "b"));
  for (const std::string bad :
       {"--listen-client-urls=unix://a http://b:1", "--listen-client-urls=http://a:1;http://b:1",
        "--initial-cluster=default=unix://a\nother=unix://b"}) {
    EXPECT_THAT(SettingsError({bad}), HasSubstr("separate URLs with commas"));
  }
  EXPECT_THAT(SettingsError({"--advertise-client-urls=http://a b:1"}), HasSubstr("the host has a space"));
  for (const std::string json :
       {R"({"maxsize": 1} {"maxbackups": 2})", R"(,{"maxsize": 1})", R"({"maxsize": [1]})"}) {
    EXPECT_THAT(SettingsError({"--enable-log-rotation", "--log-rotation-config-json=" + json}),
                HasSubstr("should look like"));
  }
}

TEST(Settings, AWarningDurationOfZeroIsTheDefault) {
  const auto settings =
      Make({"--warning-unary-request-duration=0s", "--experimental-warning-apply-duration=10us"});
  EXPECT_EQ(settings->trace.slow_request.count(), 300);
  EXPECT_EQ(settings->trace.slow_execution.count(), 1);
}

TEST(Settings, HttpAllowsEveryHostAndNoOtherOriginByDefault) {
  auto settings = Make({"--cors=", "--host-whitelist", "", "--listen-metrics-urls="});
  ASSERT_TRUE(settings.ok());
  EXPECT_THAT(settings->http_hosts, ElementsAre("*"));
  EXPECT_THAT(settings->http_origins, ElementsAre());
  EXPECT_TRUE(settings->listen_metrics_urls.empty());
  EXPECT_TRUE(settings->gateway);

  settings = Make({"--cors=http://a:1,http://b", "--host-whitelist=a,b", "--enable-grpc-gateway=false",
                   "--listen-metrics-urls=http://127.0.0.1:2381"});
  ASSERT_TRUE(settings.ok());
  EXPECT_THAT(settings->http_hosts, ElementsAre("a", "b"));
  EXPECT_THAT(settings->http_origins, ElementsAre("http://a:1", "http://b"));
  EXPECT_EQ(settings->listen_metrics_urls.at(0).port, 2381);
  EXPECT_FALSE(settings->gateway);
  EXPECT_THAT(SettingsError({"--listen-metrics-urls=here"}), HasSubstr("--listen-metrics-urls"));
}

TEST(Settings, MemoryLimitTakesTheUsualUnits) {
  for (const char* text :
       {"536870912", "512MiB", "512Mi", "512m", " 512 mib ", "0.5G", "524288K", "5.36870912e+08"})
    EXPECT_EQ(Make({"--memory-limit", text})->memory_limit, 512U << 20) << text;
  EXPECT_EQ(Make({"--memory-limit=1.5GB"})->memory_limit, 1'500'000'000U);
  EXPECT_EQ(Make({"--memory-limit=0"})->memory_limit, 0U);
  EXPECT_EQ(Make({"--memory-limit="})->memory_limit, std::nullopt);
  for (const char* text : {"-1", "GiB", "1,5G", "50%", "1Gx", "nan", "inf", "1e30", "0x20000000", " "})
    EXPECT_THAT(SettingsError({"--memory-limit", text}), HasSubstr("not a size such as")) << text;
  for (const char* text : {"512", "0.5", "255MiB"})
    EXPECT_THAT(SettingsError({"--memory-limit", text}), HasSubstr("at least 256MiB")) << text;
}

TEST(Settings, CoresAreBounded) {
  EXPECT_EQ(Make({})->cores, std::nullopt);
  EXPECT_EQ(Make({"--cores=0"})->cores, std::nullopt);
  EXPECT_EQ(Make({"--cores=1024"})->cores, 1024);
  for (const char* flag : {"--cores=-1", "--cores=1025", "--cores=4294967297"})
    EXPECT_THAT(SettingsError({flag}), HasSubstr("from 1 to 1024")) << flag;
}

TEST(Settings, BackupsNeedADirectoryOutsideOfTheData) {
  EXPECT_FALSE(Make({})->backup.has_value());
  const auto settings =
      Make({"--data-dir=d", "--backup-dir=d2", "--backup-interval=5m", "--backup-retention=3"});
  ASSERT_TRUE(settings.ok());
  EXPECT_EQ(settings->backup->interval, std::chrono::minutes(5));
  EXPECT_EQ(settings->backup->retention, 3U);
  EXPECT_THAT(SettingsError({"--backup-interval=1h"}), HasSubstr("needs --backup-dir"));
  EXPECT_THAT(SettingsError({"--backup-dir=b", "--backup-interval=0"}), HasSubstr("at least 1s"));
  EXPECT_THAT(SettingsError({"--backup-dir=b", "--backup-retention=0"}), HasSubstr("at least 1"));
  EXPECT_THAT(SettingsError({"--backup-dir=s3://b"}), HasSubstr("not a URL"));
  EXPECT_THAT(SettingsError({"--backup-dir=./d/b", "--data-dir=d/"}), HasSubstr("outside of d/"));
  EXPECT_THAT(SettingsError({"--backup-dir=w", "--wal-dir=w"}), HasSubstr("outside of w"));
}

TEST(Settings, ReadsArchiveFlags) {
  EXPECT_FALSE(Make({})->archive.has_value());
  const auto settings =
      Make({"--archive=s3://b/p", "--archive-retention=2h", "--archive-key-file=k", "--backup-interval=5m"});
  ASSERT_TRUE(settings.ok());
  EXPECT_FALSE(settings->backup.has_value());
  EXPECT_EQ(settings->archive_key_file, "k");
  EXPECT_EQ(settings->archive->retention, std::chrono::hours(2));
  EXPECT_EQ(settings->archive->base_interval, std::chrono::minutes(5));
  EXPECT_THAT(SettingsError({"--archive-key-file=k"}), HasSubstr("needs --archive"));
  EXPECT_THAT(SettingsError({"--archive=a", "--archive-retention=0"}), HasSubstr("at least 1s"));
  EXPECT_THAT(SettingsError({"--archive=file:///d/a", "--data-dir=/d"}), HasSubstr("outside of /d"));
  EXPECT_THAT(SettingsError({"--archive=a", "--archive-key-file=d/k", "--data-dir=d"}),
              HasSubstr("outside of d"));
  EXPECT_THAT(SettingsError({"--archive=gs://b"}), HasSubstr("--archive: the destination must be"));
}

TEST(Settings, DefaultsToASingleMember) {
  const auto settings = Make({});

  ASSERT_TRUE(settings.ok());
  EXPECT_EQ(settings->name, "default");
  EXPECT_EQ(settings->data_directory, "default.cairn");
  EXPECT_EQ(settings->log_directory, "default.cairn/log");
  EXPECT_EQ(settings->listen_client_urls[0].port, 2379);
  EXPECT_EQ(settings->listen_peer_urls[0].port, 2380);
  EXPECT_THAT(settings->initial_cluster,
              ElementsAre(ClusterEntry{.name = "default", .urls = {"http://127.0.0.1:2380"}}));
  EXPECT_FALSE(settings->joins);
}

TEST(Settings, DataDirectoryIsNamedAfterTheMember) {
  EXPECT_EQ(Make({"--name", "n7"})->data_directory, "n7.cairn");
  EXPECT_EQ(Make({"--data-dir", "/d"})->log_directory, "/d/log");
  EXPECT_EQ(Make({"--wal-dir", "/w"})->log_directory, "/w");
}

TEST(Settings, AdvertisesListenUrlsUnlessUnreachable) {
  EXPECT_THAT(Make({"--listen-client-urls", "http://10.0.0.1:1,http://10.0.0.2:2"})->advertise_client_urls,
              ElementsAre("http://10.0.0.1:1", "http://10.0.0.2:2"));
  EXPECT_THAT(Make({"--listen-peer-urls", "http://[::]:2380"})->advertise_peer_urls,
              ElementsAre("http://localhost:2380"));
  EXPECT_THAT(Make({"--advertise-client-urls", "http://0.0.0.0:2379"})->warnings,
              ElementsAre(HasSubstr("name this host")));
  EXPECT_TRUE(
      Make({"--listen-client-urls", "http://0.0.0.0:2379", "--advertise-client-urls", "http://h:2379"}).ok());
}

TEST(Settings, OwnEntryOfTheClusterMustBeThereAndAgree) {
  EXPECT_THAT(SettingsError({"--name", "a", "--initial-cluster", "b=http://h:1"}),
              HasSubstr("has no entry for this member, 'a'"));
  EXPECT_THAT(SettingsError({"--name", "a", "--initial-cluster", "a=http://h:1"}),
              HasSubstr("make them equal"));
  EXPECT_TRUE(Make({"--name", "a", "--initial-cluster", "a=http://h:2,a=http://h:1",
                    "--initial-advertise-peer-urls", "http://h:1,http://h:2"})
                  .ok());
}

TEST(Settings, AMemberWithDataIgnoresTheFlagsOfAFirstStart) {
  for (const char* flag :
       {"--initial-cluster=other=http://h:1", "--initial-cluster=,", "--initial-cluster-state=old",
        "--initial-advertise-peer-urls=x", "--discovery=h"}) {
    const std::vector<std::string> arguments = {flag};
    EXPECT_FALSE(Make(arguments).ok()) << flag;
    const auto restart = MakeSettings(*ParseFlags(arguments, {}), [](const std::string&) { return true; });
    ASSERT_TRUE(restart.ok()) << restart.status();
    EXPECT_THAT(restart->initial_cluster, ElementsAre());
  }
}

TEST(Settings, ClusterEntriesMustBeWellFormed) {
  EXPECT_THAT(SettingsError({"--initial-cluster", "default"}),
              HasSubstr("should look like name=http://host:port"));
  // As etcdctl prints a member that was added and has not started.
  const std::string others = "=http://h:1,=http://h:2,default=http://127.0.0.1:2380";
  EXPECT_THAT(SettingsError({"--initial-cluster", others}), HasSubstr("each of the first members has one"));
  EXPECT_EQ(
      Make({"--initial-cluster", others, "--initial-cluster-state", "existing"})->initial_cluster[0].urls,
      (std::vector<std::string>{"http://h:1", "http://h:2"}));
  EXPECT_THAT(SettingsError({"--initial-cluster", "a=http://h:1,b=http://h:1"}),
              HasSubstr("to both a and b"));
  EXPECT_THAT(SettingsError({"--initial-cluster-state", "old"}), HasSubstr("either new or existing"));
}

TEST(Settings, UrlsMustBeUsable) {
  EXPECT_THAT(SettingsError({"--listen-client-urls", "ftp://h:1"}), HasSubstr("the scheme must be"));
  EXPECT_THAT(SettingsError({"--listen-client-urls", "h:1"}), HasSubstr("http://host:port"));
  EXPECT_THAT(SettingsError({"--listen-client-urls", "http://h"}), HasSubstr("port is missing"));
  EXPECT_THAT(SettingsError({"--listen-client-urls", "http://[::1]"}), HasSubstr("port is missing"));
  EXPECT_THAT(SettingsError({"--listen-client-urls", "http://::1:2379"}), HasSubstr("brackets"));
  EXPECT_THAT(SettingsError({"--listen-client-urls", "http://h:70000"}),
              HasSubstr("not a number up to 65535"));
  EXPECT_THAT(SettingsError({"--listen-client-urls", "http://h:"}), HasSubstr("not a number"));
  EXPECT_THAT(SettingsError({"--listen-client-urls", "http://h:1/path"}), HasSubstr("must not have a path"));
  EXPECT_THAT(SettingsError({"--listen-client-urls", ","}), HasSubstr("--listen-client-urls"));
  EXPECT_EQ(Make({"--listen-client-urls", "http://[::1]:5"})->listen_client_urls[0].host, "::1");
}

TEST(Settings, ValidatesHeartbeatAndElectionTimeout) {
  const auto settings = Make({"--heartbeat-interval", "100", "--election-timeout", "1000"});
  ASSERT_TRUE(settings.ok());
  EXPECT_EQ(settings->heartbeat_interval.count(), 100);
  EXPECT_EQ(settings->election_timeout.count(), 1000);
  EXPECT_EQ(Make({"--heartbeat-interval", "100"})->election_timeout.count(), 1000);
  EXPECT_EQ(Make({"--heartbeat-interval", "125"})->heartbeat_interval.count(), 120);
  EXPECT_EQ(Make({"--election-timeout", "999"})->election_timeout.count(), 1000);
  EXPECT_EQ(Make({"--heartbeat-interval=1", "--election-timeout=5"})->election_timeout.count(), 50);
  EXPECT_THAT(SettingsError({"--election-timeout", "200"}), HasSubstr("at least five times"));
  EXPECT_THAT(SettingsError({"--heartbeat-interval", "0"}), HasSubstr("between 1 and"));
  EXPECT_THAT(SettingsError({"--election-timeout", "60000"}), HasSubstr("up to 50000"));
}

TEST(Settings, ValidatesLimits) {
  EXPECT_EQ(Make({"--snapshot-count", "0"})->snapshot_count, 10000U);
  EXPECT_THAT(SettingsError({"--snapshot-catchup-entries=-1"}), HasSubstr("0 or more"));
  EXPECT_THAT(SettingsError({"--max-txn-ops", "-1"}), HasSubstr("0 or more"));
  EXPECT_EQ(Make({"--max-request-bytes", "99999999999"})->max_request_bytes, 100U << 20);
  EXPECT_EQ(Make({"--max-request-bytes", "1"})->max_request_bytes, 1U);
  EXPECT_EQ(Make({"--experimental-watch-progress-notify-interval", "2s"})->watch_progress_interval.count(),
            2000);
  EXPECT_EQ(Make({"--watch-progress-notify-interval", "1ms"})->watch_progress_interval.count(), 100);
}

TEST(Settings, HasNoQuotaByDefault) {
  EXPECT_EQ(Make({})->quota_bytes, 0);
  EXPECT_EQ(Make({"--quota-backend-bytes", "0"})->quota_bytes, 0);
  EXPECT_EQ(Make({"--quota-backend-bytes", "-1"})->quota_bytes, 0);
  EXPECT_EQ(Make({"--quota-backend-bytes", "1000000"})->quota_bytes, 1'000'000);
}

TEST(Settings, DiskThresholdsDefaultToAShareOfTheDisk) {
  EXPECT_EQ(Make({})->disk_low_bytes, std::nullopt);
  EXPECT_EQ(Make({"--disk-low-bytes", "0"})->disk_low_bytes, 0U);
  EXPECT_EQ(Make({"--disk-reserve-bytes", "5"})->disk_reserve_bytes, 5U);
  EXPECT_THAT(SettingsError({"--disk-low-bytes", "-1"}), HasSubstr("not be below 0"));
}

TEST(Settings, HistoryIsKeptForATimeOrForANumberOfRevisions) {
  using std::chrono::hours;
  const auto retention = [](const std::vector<std::string>& arguments) { return Make(arguments)->retention; };
  EXPECT_EQ(retention({}), kv::Retention(kv::KeepFor{hours(1)}));
  EXPECT_EQ(retention({"--auto-compaction-retention", "0"}), kv::Retention(kv::KeepAll()));
  EXPECT_EQ(retention({"--auto-compaction-mode", "revision"}), kv::Retention(kv::KeepAll()));
  EXPECT_EQ(retention({"--auto-compaction-retention", "0s"}), kv::Retention(kv::KeepAll()));
  EXPECT_EQ(retention({"--auto-compaction-retention", "8"}), kv::Retention(kv::KeepFor{hours(8)}));
  EXPECT_EQ(retention({"--auto-compaction-mode", "periodic", "--auto-compaction-retention", "90m"}),
            kv::Retention(kv::KeepFor{std::chrono::minutes(90)}));
  EXPECT_EQ(retention({"--auto-compaction-mode", "revision", "--auto-compaction-retention", "1000"}),
            kv::Retention(kv::KeepRevisions{1000}));
  EXPECT_EQ(retention({"--auto-compaction-mode", "revision", "--auto-compaction-retention", "0"}),
            kv::Retention(kv::KeepAll()));
  EXPECT_THAT(SettingsError({"--auto-compaction-mode", "hourly"}), HasSubstr("either periodic or revision"));
  EXPECT_THAT(SettingsError({"--auto-compaction-retention", "-1"}), HasSubstr("hours or a duration"));
  EXPECT_THAT(SettingsError({"--auto-compaction-mode=revision", "--auto-compaction-retention=many"}),
              HasSubstr("a number of revisions"));
}

TEST(Settings, LogFlagsOfEtcdAreUnderstood) {
  EXPECT_EQ(Make({"--logger", "zap"})->log.format, LogFormat::kText);
  EXPECT_EQ(Make({"--logger", "json"})->log.format, LogFormat::kJson);
  EXPECT_EQ(Make({"--log-format", "json"})->log.format, LogFormat::kJson);
  EXPECT_EQ(Make({"--log-format", "console"})->log.format, LogFormat::kText);
  EXPECT_EQ(Make({"--log-level", "warn"})->log.level, LogLevel::kWarning);
  EXPECT_THAT(Make({"--log-outputs", "default,stdout,/tmp/x"})->log.outputs,
              ElementsAre("stderr", "stdout", "/tmp/x"));
  EXPECT_THAT(SettingsError({"--log-level", "loud"}), HasSubstr("one of debug"));
  EXPECT_THAT(Make({"--log-outputs", "default,stderr,file:///x,"})->log.outputs, ElementsAre("stderr", "/x"));
}

TEST(Identity, IdsAreThoseThatEtcdGivesTheSameCluster) {
  // What `etcd` without flags calls itself.
  const raft::NodeId member = MemberIdOf({"http://localhost:2380"}, "etcd-cluster");
  EXPECT_EQ(member.value(), 0x8e9e05c52164694dU);
  EXPECT_EQ(ClusterIdOf({member}).value(), 0xcdf818194e3a8c32U);
}

TEST(Identity, BootstrapIsTheSameOnEveryMember) {
  const std::string cluster = "n1=http://h:1,n2=http://h:2,n3=http://h:3";
  std::vector<Bootstrap> all;
  for (int i = 1; i <= 3; ++i) {
    const std::string number = std::to_string(i);
    const auto settings = Make({"--name", "n" + number, "--initial-cluster", cluster,
                                "--initial-advertise-peer-urls", "http://h:" + number});
    ASSERT_TRUE(settings.ok()) << settings.status();
    all.push_back(MakeBootstrap(*settings));
  }
  EXPECT_EQ(all[0].members, all[1].members);
  EXPECT_EQ(all[0].members, all[2].members);
  EXPECT_EQ(all[0].cluster, all[2].cluster);
  EXPECT_NE(all[0].self, all[1].self);
  EXPECT_EQ(all[0].members.config.voters.size(), 3U);
  EXPECT_TRUE(std::is_sorted(all[0].members.config.voters.begin(), all[0].members.config.voters.end()));
  EXPECT_EQ(all[0].members.members[0].name, "");
}

TEST(Identity, TokenTellsClustersWithEqualAddressesApart) {
  EXPECT_NE(MakeBootstrap(*Make({"--initial-cluster-token", "a"})).cluster,
            MakeBootstrap(*Make({"--initial-cluster-token", "b"})).cluster);
}

}  // namespace
}  // namespace cairn::kv

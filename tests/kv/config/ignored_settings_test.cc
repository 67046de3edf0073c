#include <absl/strings/str_split.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <fstream>
#include <string>
#include <vector>

#include "kv/config/make_settings.h"
#include "kv/config/program_name.h"
#include "raft/base/status.h"
#include "tests/kv/store/temp_directory.h"

namespace cairn::kv {
namespace {

using ::testing::HasSubstr;

// A start with words separated by spaces. Only the directory `full` has data.
struct GivenSettings {
  std::string flags = {};
  std::string variables = {};
  std::string file = {};
};

std::string StartError(const GivenSettings& given) {
  std::vector<std::string> arguments = absl::StrSplit(given.flags, ' ', absl::SkipEmpty());
  if (!given.file.empty()) arguments.emplace_back("--config-file=f");
  std::vector<std::pair<std::string, std::string>> environment;
  for (const absl::string_view each : absl::StrSplit(given.variables, ' ', absl::SkipEmpty()))
    environment.emplace_back(absl::StrSplit(each, absl::MaxSplits('=', 1)));
  auto flags = ParseFlags(arguments, environment, [&](const std::string&) { return given.file; });
  if (!flags.ok()) return std::string(MessageOf(flags.status()));
  UseEtcdDefaults(*flags);
  return std::string(
      MessageOf(MakeSettings(*flags, [](const std::string& path) { return path == "full"; }).status()));
}

TEST(IgnoredSettings, ASecuritySettingStopsEveryStart) {
  for (const std::string variable :
       {"ETCD_TRUSTED_CA", "ETCD_TRUSTED_CA_FLIE", "ETCD_TRUSTEDCA_PATH", "ETCD_CLIENT_TRUSTED_CA_FILE",
        "ETCD_CA_FILE", "ETCD_CLINET_CERT_AUTH", "ETCD_CFG_CLIENT_CERT_AUTH",
        "ETCD_CFG_PEER_CLIENT_CERT_AUTH", "ETCD_PEER_CERT_AUTH", "ETCD_PEER_TRUSTED_CA", "ETCD_ROOT_PASSWD",
        "ETCD_CRL_FILE", "ETCD_PEER_ALLOWED_CN", "CAIRND_TRUSTED_CA_FILE"}) {
    const std::string error = StartError({.flags = "--data-dir=full", .variables = variable + "=s3cret"});
    EXPECT_THAT(error, testing::AllOf(HasSubstr(variable), HasSubstr("less protected"),
                                      testing::Not(HasSubstr("s3cret"))));
  }
  for (const std::string file :
       {"root-pasword-file: p", "client-transport-security:\n  trusted_ca_file: c",
        "client_transport_security:\n  client-cert-auth: true", "peer-transport-securty:\n  allowed-cn: [a]",
        "client-cert-auth: true\nclient-transport-security:\n  client-cert-auth: false",
        "trusted-ca-file: c\ntrusted-ca-file:"})
    EXPECT_THAT(StartError({.file = "data-dir: full\n" + file}), HasSubstr("less protected")) << file;
  EXPECT_THAT(StartError({.flags = "--trusted-ca-file=c", .file = "name: a"}),
              HasSubstr("--trusted-ca-file is ignored beside f"));
  EXPECT_THAT(StartError({.variables = "ETCD_CLIENT_CERT_AUTH=true", .file = "name: a"}),
              HasSubstr("ignored beside f"));
  EXPECT_THAT(StartError({.flags = "--initial-cluster-token --trusted-ca-file=c"}),
              HasSubstr("taken as the value"));
  EXPECT_THAT(StartError({.flags = "--trusted-ca-file=", .variables = "ETCD_TRUSTED_CA_FILE=c"}),
              HasSubstr("overridden"));
}

TEST(IgnoredSettings, ASettingThatLeadsToTheDataStopsOnlyAFounding) {
  for (const std::string variable :
       {"ETCD_DATADIR=/volume", "ETCD_DATA_DIRECTORY=/volume", "ETCD_CLUSTER_STATE=existing",
        "ETCD_INITAL_CLUSTER=a=http://a:1", "ETCD_START_FROM_SNAPSHOT=yes", "ETCD_SELFMANAGED=true"}) {
    EXPECT_THAT(StartError({.variables = variable}), HasSubstr("would found an empty cluster")) << variable;
    EXPECT_EQ(StartError({.flags = "--data-dir=full", .variables = variable}), "") << variable;
    EXPECT_EQ(StartError({.flags = "--initial-cluster-state=existing", .variables = variable}), "")
        << variable;
  }
  EXPECT_THAT(StartError({.variables = "ETCD_DATA_DIR=/volume", .file = "name: a"}), HasSubstr("in a.etcd"));
  EXPECT_THAT(StartError({.flags = "--data-dir=new", .variables = "ETCD_DATA_DIR=full"}),
              HasSubstr("overridden"));
  EXPECT_THAT(StartError({.flags = "--initial-cluster-state=new",
                          .variables = "ETCD_INITIAL_CLUSTER_STATE=existing"}),
              HasSubstr("overridden"));
  EXPECT_THAT(StartError({.flags = "--proxy=on"}), HasSubstr("no v2 proxy"));
  EXPECT_THAT(StartError({.flags = "--force-new-cluster"}), HasSubstr("holds none"));
}

TEST(IgnoredSettings, OtherProgramsVariablesAndSettingsInForceStopNothing) {
  const std::string kubernetes =
      "ETCD_SERVICE_HOST=10.0.0.1 ETCD_SERVICE_PORT=2379 ETCD_SERVICE_PORT_CLIENT=2379 "
      "ETCD_PORT=tcp://10.0.0.1:2379 ETCD_PORT_2380_TCP_ADDR=10.0.0.1 ETCD_CLIENT_SERVICE_HOST=10.0.0.2 "
      "ETCD_CLIENT_PORT=tcp://10.0.0.2:2379 ETCD_PEER_PORT=tcp://10.0.0.3:2380 "
      "ETCD_CLUSTER_SERVICE_HOST=10.0.0.4 CAIRN_SERVICE_HOST=10.0.0.5 CAIRN_NODE=a";
  const std::string bitnami =
      "ETCD_BASE_DIR=/opt ETCD_VOLUME_DIR=/v ETCD_BIN_DIR=/b ETCD_CONF_DIR=/c ETCD_TMP_DIR=/t "
      "ETCD_CONF_FILE=/c/etcd.yaml ETCD_DAEMON_USER=etcd ETCD_CLUSTER_DOMAIN=d ETCD_START_FROM_SNAPSHOT=no "
      "ETCD_DISASTER_RECOVERY=no ETCD_ON_K8S=yes ETCD_SNAPSHOTS_DIR=/s ETCD_INIT_SNAPSHOTS_DIR=/i "
      "ETCD_CLIENT_CERT_AUTH=false ETCD_TRUSTED_CA_FILE= ETCD_CFG_CLIENT_CERT_AUTH=false "
      "ALLOW_NONE_AUTHENTICATION=yes";
  const std::string clients =
      "ETCD_HOSTS=a ETCD_CACERT=c ETCD_CERT=c ETCD_KEY=k ETCD_CA_CERT_FILE=c ETCD_PASSWORD=p "
      "ETCD_ENDPOINTS=a";
  for (const std::string& variables : {kubernetes, bitnami, clients}) {
    EXPECT_EQ(StartError({.variables = variables}), "");
    EXPECT_EQ(
        StartError({.variables = variables + " ETCD_DATA_DIR=full ETCD_NAME=h", .file = "data-dir: new"}),
        "");
  }
  const std::string guarded =
      "listen-client-urls: https://127.0.0.1:1\ncert-file: c\nkey-file: k\ntrusted-ca-file: ca";
  EXPECT_EQ(StartError({.variables = "ETCD_CLIENT_CERT_AUTH=true ETCD_TRUSTED_CA_FILE=old ETCD_CA_FILE=old",
                        .file = guarded}),
            "");
  EXPECT_EQ(StartError({.variables = "ETCD_ROOT_PASSWORD=p ETCD_ROOT_PASSWD=p"}), "");
  EXPECT_EQ(StartError({.flags = "--client-cert-auth --client-cert-auth=false"}), "");
}

TEST(IgnoredSettings, ASwitchInAFileMayHaveAByteOrderMark) {
  const test::TempDirectory directory;
  const std::string file = directory.path() + "/switch";
  const GivenSettings given{.variables = "ETCD_CLIENT_CERT_AUTH_FILE=" + file};
  std::ofstream(file) << "\ufefffalse\r\n";
  EXPECT_EQ(StartError(given), "");
  std::ofstream(file) << "\ufefftrue\r\n";
  EXPECT_THAT(StartError(given), HasSubstr("ETCD_CLIENT_CERT_AUTH_FILE"));
}

}  // namespace
}  // namespace cairn::kv

#include <gtest/gtest.h>

#include "cmd/cairnctl/cli/exit_code.h"
#include "cmd/cairnctl/commands/member/member_arguments.h"
#include "cmd/cairnctl/commands/member/new_member.h"
#include "raft/base/status.h"

namespace cairn::ctl {
namespace {

// Golden strings: what etcdctl 3.4.23 printed.
pb::MemberAddResponse Added() {
  pb::MemberAddResponse response;
  response.mutable_header()->set_cluster_id(0xc38836f0d9bbd24f);
  pb::Member& added = *response.add_members();
  added.set_id(0x40b1a58b25ee520b);
  added.add_peerurls("http://10.0.0.2:2380");
  pb::Member& first = *response.add_members();
  first.set_id(0xcce3e65e1bb10250);
  first.set_name("n1");
  first.add_peerurls("http://10.0.0.1:2380");
  *response.mutable_member() = added;
  return response;
}

TEST(MemberPrinter, Changes) {
  const pb::MemberAddResponse added = Added();
  const std::string sentence = MemberMessage(added.member().id(), "added to", added.header());
  EXPECT_EQ(sentence, "Member 40b1a58b25ee520b added to cluster c38836f0d9bbd24f");
  EXPECT_EQ(MakePrinter({.format = "simple"})->MemberChange(sentence, added), sentence + "\n");
  EXPECT_EQ(MakePrinter({.format = "protobuf"})->MemberChange(sentence, added), added.SerializeAsString());
  EXPECT_EQ(MakePrinter({.format = "json"})->MemberChange(sentence, added),
            "{\"header\":{\"cluster_id\":14089571842301612623},"
            "\"member\":{\"ID\":4661689106360586763,\"peerURLs\":[\"http://10.0.0.2:2380\"]},"
            "\"members\":[{\"ID\":4661689106360586763,\"peerURLs\":[\"http://10.0.0.2:2380\"]},"
            "{\"ID\":14763897295316517456,\"name\":\"n1\",\"peerURLs\":[\"http://10.0.0.1:2380\"]}]}\n");
}

// In these cases etcdctl makes the change but does not print the result.
TEST(MemberPrinter, FieldsAndTableShowTheCurrentMembers) {
  const pb::MemberAddResponse added = Added();
  pb::MemberListResponse members;
  *members.mutable_header() = added.header();
  *members.mutable_members() = added.members();
  for (const char* format : {"fields", "table"}) {
    const std::unique_ptr<Printer> printer = MakePrinter({.format = format});
    EXPECT_EQ(printer->MemberChange("", added), printer->MemberList(members)) << format;
  }
}

TEST(NewMember, SettingsAreThoseOfEtcdctl) {
  const pb::MemberAddResponse added = Added();
  EXPECT_EQ(SettingsOf({.id = added.member().id(), .name = "n2", .peer_urls = "http://10.0.0.2:2380"},
                       added.members()),
            "\nETCD_NAME=\"n2\"\n"
            "ETCD_INITIAL_CLUSTER=\"n2=http://10.0.0.2:2380,n1=http://10.0.0.1:2380\"\n"
            "ETCD_INITIAL_ADVERTISE_PEER_URLS=\"http://10.0.0.2:2380\"\n"
            "ETCD_INITIAL_CLUSTER_STATE=\"existing\"\n");
}

TEST(NewMember, InACommandLineEachMemberHasANameOfItsOwn) {
  pb::MemberAddResponse added = Added();
  pb::Member& unnamed = *added.add_members();
  unnamed.set_id(0xab);
  unnamed.add_peerurls("http://10.0.0.3:2380");
  // The new member has the name of the one that it replaces.
  EXPECT_EQ(StartCommandOf({.id = added.member().id(), .name = "n1", .peer_urls = "http://10.0.0.2:2380"},
                           added.members(), ""),
            "cairnd --name n1 --listen-peer-urls http://10.0.0.2:2380 "
            "--initial-advertise-peer-urls http://10.0.0.2:2380 --listen-client-urls http://10.0.0.2:2379 "
            "--advertise-client-urls http://10.0.0.2:2379 "
            "--initial-cluster n1=http://10.0.0.2:2380,cce3e65e1bb10250=http://10.0.0.1:2380,"
            "ab=http://10.0.0.3:2380 --initial-cluster-state existing");
}

TEST(NewMember, KeepsTheSchemeAndPortOfTheOldClientUrl) {
  const pb::MemberAddResponse added = Added();
  const std::string command =
      StartCommandOf({.id = added.member().id(), .name = "n2", .peer_urls = "http://[::1]:2380"},
                     added.members(), "https://old:4001");
  EXPECT_NE(command.find("--listen-client-urls 'https://[::1]:4001' "), std::string::npos) << command;
}

TEST(NewMember, PlainNamesNeedNoQuoting) {
  for (const char* name : {"n1", "rack-3.host_7", "N"}) EXPECT_TRUE(IsPlainName(name)) << name;
  for (const char* name : {"", "a b", "a=b", "a,b", "$(x)", "-n", "é"})
    EXPECT_FALSE(IsPlainName(name)) << name;
}

TEST(MemberArguments, AnIdComesBeforeANameAndANameMustBeUnique) {
  pb::MemberListResponse list;
  for (const char* name : {"n1", "db1", "1", "twin", "twin", ""}) {
    pb::Member& member = *list.add_members();
    member.set_id(static_cast<std::uint64_t>(list.members_size()));
    member.set_name(name);
  }
  EXPECT_EQ(FindMember(list, "n1").value(), 1U);
  EXPECT_EQ(FindMember(list, "db1").value(), 2U);
  EXPECT_EQ(FindMember(list, "1").value(), 1U);
  EXPECT_EQ(FindMember(list, "cce3e65e1bb10250").value(), 0xcce3e65e1bb10250);
  EXPECT_EQ(MessageOf(FindMember(list, "twin").status()),
            "several members are named \"twin\": give one of the IDs 4, 5");
  EXPECT_TRUE(MessageOf(FindMember(list, "zz").status())
                  .starts_with("no member has the name or ID \"zz\"; the members are n1 (1), "));
  EXPECT_EQ(ExitCodeOf(FindMember(list, "").status()), kBadArguments);
}

TEST(MemberArguments, ExactlyOneMemberIsNamed) {
  EXPECT_EQ(ExitCodeOf(MemberArgument({""}).status()), kBadArguments);
  EXPECT_EQ(ExitCodeOf(MemberArgument({}).status()), kBadArguments);
  EXPECT_EQ(ExitCodeOf(MemberArgument({"1", "2"}).status()), kBadArguments);
}

TEST(MemberArguments, PeerUrlsAreValidatedLocally) {
  EXPECT_EQ(*PeerUrls("http://a:1,http://b:2"), (std::vector<std::string>{"http://a:1", "http://b:2"}));
  EXPECT_EQ(ExitCodeOf(PeerUrls("").status()), kBadArguments);
  for (const char* good : {"http://a:1", "https://10.0.0.1:2380", "http://[::1]:2380", "unix://sock"}) {
    EXPECT_TRUE(CheckPeerUrls({good}).ok()) << good;
  }
  const auto why = [](const char* url) { return std::string(MessageOf(CheckPeerUrls({url}))); };
  EXPECT_EQ(why("x"), "URL scheme must be http, https, unix, or unixs: x");
  EXPECT_EQ(why("ftp://a:1"), "URL scheme must be http, https, unix, or unixs: ftp://a:1");
  EXPECT_EQ(why("http://a"), "URL address does not have the form \"host:port\": http://a");
  EXPECT_EQ(why("http://[::1]"), "URL address does not have the form \"host:port\": http://[::1]");
  EXPECT_EQ(why("http://a:1/x"), "URL must not contain a path: http://a:1/x");
}

}  // namespace
}  // namespace cairn::ctl

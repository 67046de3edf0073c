#include <absl/strings/str_replace.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <fstream>
#include <string>
#include <vector>

#include "cmd/cairn-torture/verbs.h"

namespace cairn::torture {
namespace {

using ::testing::HasSubstr;

struct Outcome {
  int code;
  std::string out;
  std::string err;
};

Outcome Execute(int (*verb)(int, char**), std::vector<std::string> arguments) {
  arguments.insert(arguments.begin(), "verb");
  std::vector<char*> argv;
  for (std::string& argument : arguments) argv.push_back(argument.data());
  argv.push_back(nullptr);
  ::testing::internal::CaptureStdout();
  ::testing::internal::CaptureStderr();
  const int code = verb(static_cast<int>(arguments.size()), argv.data());
  return {code, ::testing::internal::GetCapturedStdout(), ::testing::internal::GetCapturedStderr()};
}

std::string Path(const std::string& content) {
  const auto* const test = ::testing::UnitTest::GetInstance()->current_test_info();
  const std::string path = ::testing::TempDir() + "/" + test->name() + ".history";
  std::ofstream(path) << content;
  return path;
}

Outcome CheckContent(const std::string& content, std::vector<std::string> options = {}) {
  options.push_back(Path(content));
  return Execute(Check, options);
}

constexpr std::string_view kHeader = R"({"cairn_history":1,"workload":"register","nodes":3,"seed":7})";

std::string Lines(const std::vector<std::string>& lines) {
  std::string text(kHeader);
  text += '\n';
  for (const std::string& line : lines) text += line + "\n";
  return text;
}

const std::string kPut =
    R"({"process":0,"f":"put","start":0,"end":5,"outcome":"ok","revision":2,"key":"a","value":"1"})";

std::string GetOf(const std::string& value, int revision) {
  return R"({"process":1,"f":"get","start":10,"end":15,"outcome":"ok","revision":)" +
         std::to_string(revision) + R"(,"key":"a","value":)" + value + "}";
}

TEST(Check, TheExitCodeIsTheVerdict) {
  EXPECT_EQ(CheckContent(Lines({kPut, GetOf("\"1\"", 2)})).code, kPassed);
  const Outcome stale = CheckContent(Lines({kPut, GetOf("null", 3)}));
  EXPECT_EQ(stale.code, kFailed);
  EXPECT_THAT(stale.out, HasSubstr("linearizable: NO; "));
  EXPECT_THAT(stale.out, HasSubstr("process 1 (get a: nothing, at revision 3)"));
  EXPECT_EQ(CheckContent(Lines({kPut}), {"--time-limit", "no"}).code, kUndecided);
}

TEST(Check, ParseErrorsNameTheLineAndCause) {
  const auto rejection = [](const std::string& content) {
    const Outcome outcome = CheckContent(content);
    EXPECT_EQ(outcome.code, kUndecided) << content;
    EXPECT_EQ(outcome.out, "");
    return outcome.err;
  };
  EXPECT_THAT(rejection(""), HasSubstr("is empty"));
  EXPECT_THAT(rejection("hello\n"), HasSubstr("line 1: unknown history format"));
  EXPECT_THAT(rejection("{\"process\":1}\n"), HasSubstr("line 1: \"cairn_history\" is missing"));
  EXPECT_THAT(rejection(Lines({kPut, kPut.substr(0, 40)})), HasSubstr("line 3: "));
  EXPECT_THAT(rejection(Lines({R"({"process":0,"f":"jump","start":0,"end":5,"outcome":"ok","key":"a"})"})),
              HasSubstr("line 2: \"f\" is none of"));
  EXPECT_THAT(rejection(Lines({R"({"process":0,"f":"get","start":9,"end":5,"outcome":"ok","key":"a"})"})),
              HasSubstr("ends before it starts"));
  EXPECT_THAT(rejection(Lines({R"({"process":0,"f":"put","start":1,"end":9223372036854775807,)"
                               R"("outcome":"ok","key":"a","value":"v"})"})),
              HasSubstr("\"end\" is too large"));
  EXPECT_THAT(rejection("[{:process 0, :type :invoke, :f :read}\n{:process 0"),
              HasSubstr("line 2: the file ends"));
  EXPECT_THAT(rejection("{:process 1, :type :invoke, :f :read}\n{:process 0, :type :ok, :f :read, :value 1}"),
              HasSubstr("line 2: process 0 has a response without an invocation"));
  EXPECT_EQ(Execute(Check, {"/no/such/file"}).code, kUndecided);
}

std::string LogLine(const std::string& process, const std::string& type, const std::string& f,
                    const std::string& value) {
  return "INFO  jepsen.util - " + process + "\t:" + type + "\t:" + f + "\t" + value + "\n";
}

TEST(Check, AJepsenLogDefaultsToTheEtcdRegisterModel) {
  const std::string write = LogLine("0", "invoke", "write", "1") + LogLine("0", "ok", "write", "1");
  // It begins with nothing, and the nemesis may say what it likes.
  EXPECT_EQ(CheckContent(LogLine("0", "invoke", "read", "nil") + LogLine("0", "ok", "read", "nil") +
                         LogLine(":nemesis", "info", "start", "{:n1 (") + write)
                .code,
            kPassed);
  // A swap that failed found another value; a read that timed out saw nothing.
  const std::string swap = LogLine("1", "invoke", "cas", "[1 2]");
  EXPECT_EQ(CheckContent(write + swap + LogLine("1", "fail", "cas", "[1 2]")).code, kFailed);
  EXPECT_EQ(CheckContent(write + swap + LogLine("1", "ok", "cas", "[1 2]")).code, kPassed);
  EXPECT_EQ(CheckContent(write + swap + LogLine("1", "info", "cas", ":timed-out")).code, kPassed);
  EXPECT_EQ(CheckContent(write + LogLine("1", "invoke", "read", "nil") +
                         LogLine("1", "fail", "read", ":timed-out") + LogLine("1", "invoke", "read", "nil") +
                         LogLine("1", "ok", "read", "1"))
                .code,
            kPassed);
}

constexpr char kStaleText[] =
    "0\t:invoke\t:write\t1\n0\t:ok\t:write\t1\n1\t:invoke\t:read\tnil\n1\t:ok\t:read\tnil\n";
constexpr char kStaleEdn[] =
    "; a comment\n[0 :invoke :write 1]\n[0 :ok :write 1]\n[1 :invoke :read nil]\n[1 :ok :read 0]\n";

std::vector<std::string> SavedForms(const std::string& clean) {
  std::vector<std::string> forms = {"\xEF\xBB\xBF" + clean, "\n \n" + clean,
                                    clean.substr(0, clean.size() - 1)};
  for (const char* ending : {"\r\n", "\r", "\r\r\n", "\n\n", " \t\n", "\n  ", "\n\xEF\xBB\xBF"}) {
    forms.push_back(absl::StrReplaceAll(clean, {{"\n", ending}}));
  }
  return forms;
}

TEST(Check, SavedFormsGetTheVerdictOfTheCleanFile) {
  const std::string log = LogLine("1", "invoke", "read", "nil") + LogLine("1", "ok", "read", "1");
  for (const std::string& clean :
       {Lines({kPut, GetOf("null", 3)}), log, std::string(kStaleText), std::string(kStaleEdn)}) {
    const Outcome expected = CheckContent(clean);
    ASSERT_EQ(expected.code, kFailed) << clean;
    for (const std::string& form : SavedForms(clean)) EXPECT_EQ(CheckContent(form).out, expected.out) << form;
  }
}

TEST(Check, ACrlfAcrossTwoReadsIsOneLineEnd) {
  EXPECT_THAT(CheckContent(std::string((1 << 20) - 1, ' ').append("\r\nhello")).err, HasSubstr("line 2: "));
}

TEST(Check, NoOperationIsSkippedSilently) {
  const auto error = [](const std::string& clean, const char* from, const char* to) {
    return CheckContent(absl::StrReplaceAll(clean, {{from, to}})).err;
  };
  EXPECT_THAT(error(kStaleText, "1\t:ok\t", "1;:ok;"), HasSubstr("line 4: malformed event"));
  EXPECT_THAT(error(kStaleText, "1\t:ok", "> 1\t:ok"), HasSubstr("line 4: malformed event"));
  EXPECT_THAT(error(kStaleText, "\n", " "), HasSubstr("several events"));
  EXPECT_THAT(error(kStaleEdn, "\n", " "), HasSubstr("only comments"));
  EXPECT_THAT(error(kStaleEdn, "[1", "[:reader"), HasSubstr("not an integer"));
  EXPECT_THAT(error(Lines({kPut}), R"("process":0)", R"("process":"0")"), HasSubstr("must be an integer"));
  EXPECT_THAT(error(Lines({kPut}), "{", "{\n  "), HasSubstr("one object per line"));
  EXPECT_THAT(Execute(Check, {"/dev/null"}).err, HasSubstr("pipe or device"));
}

TEST(Check, Utf16IsNamed) {
  std::string wide;
  for (const char c : std::string_view(kStaleText)) wide += {c, '\0'};
  for (const std::string& content : {wide, "\xFF\xFE" + wide, kStaleText + wide}) {
    EXPECT_THAT(CheckContent(content).err, HasSubstr("UTF-16"));
  }
}

TEST(Check, ControlCharactersAreEscaped) {
  const std::string history = Lines({kPut, GetOf("\"\\u001b\\u009b\xFF\"", 3)});
  for (const Outcome& outcome : {CheckContent(history), CheckContent(history, {"--json"})}) {
    EXPECT_THAT(outcome.out, HasSubstr("\\u001b\\u009b"));
    EXPECT_EQ(outcome.out.find_first_of("\x1b\x9b"), std::string::npos);
  }
}

TEST(Check, IncompleteOperationsMayTakeEffect) {
  const std::string open = LogLine("0", "invoke", "write", "1");
  const std::string read = LogLine("1", "invoke", "read", "nil");
  EXPECT_EQ(CheckContent(open + read + LogLine("1", "ok", "read", "1")).code, kPassed);
  EXPECT_EQ(CheckContent(open + read + LogLine("1", "ok", "read", "nil")).code, kPassed);
  EXPECT_EQ(CheckContent(read + LogLine("1", "ok", "read", "1") + open).code, kFailed);
}

TEST(Check, AnEdnRegisterStartsAtZeroByDefault) {
  const std::string read =
      "; a comment\n[{:type :invoke, :process 1, :f :read, :value nil}\n {:type :ok, :process 1, :f :read, "
      ":value ";
  EXPECT_EQ(CheckContent(read + "0}]").code, kPassed);
  EXPECT_EQ(CheckContent(read + "nil}]").code, kUndecided) << "such a read says nothing";
  EXPECT_EQ(CheckContent(read + "3}]").code, kFailed);
  EXPECT_EQ(CheckContent(read + "0}]", {"--model", "etcd-register"}).code, kFailed);
  EXPECT_EQ(CheckContent("[]").code, kUndecided);
}

TEST(Check, NamingAModelDoesNotMakeAnotherKindARegister) {
  for (const char* history :
       {"[0 :invoke :read [8 [nil nil]]]\n[0 :ok :read [8 [2 3]]]", "[0 :invoke :acquire nil]"}) {
    EXPECT_EQ(CheckContent(history, {"--model", "cas-register-0"}).code, kUndecided) << history;
  }
}

TEST(Check, AppendsConcatenate) {
  const auto both = [](const std::string& f, const std::string& key, const std::string& value) {
    const std::string begin = "{:process 0, :type :";
    return begin + "invoke, :f :" + f + ", :key \"" + key + "\", :value nil}\n" + begin + "ok, :f :" + f +
           ", :key \"" + key + "\", :value \"" + value + "\"}\n";
  };
  std::string append = both("append", "1", "x");
  append.replace(append.find("nil"), 3, "\"x\"");
  EXPECT_EQ(CheckContent(append + both("get", "1", "x") + both("get", "2", "")).code, kPassed);
  EXPECT_EQ(CheckContent(append + both("get", "1", "xx")).code, kFailed);
}

TEST(Check, HeaderRevisionsAreComparedAcrossWorkloads) {
  const std::string mixed = R"({"cairn_history":1,"workload":"mixed","nodes":3,"seed":7}
{"process":0,"f":"put","start":1,"end":2,"outcome":"ok","node":1,"revision":2,"workload":"register","key":"a","value":"1"}
{"process":1,"f":"status","start":5,"end":6,"outcome":"ok","node":1,"revision":1,"workload":"serializable"}
)";
  EXPECT_THAT(CheckContent(mixed).out, HasSubstr("monotonic revisions: NO"));
  const std::string crash =
      R"({"process":2,"f":"rollback","start":3,"end":3,"outcome":"ok","node":1,"since":0,"workload":"serializable"})";
  EXPECT_EQ(CheckContent(mixed + crash).code, kPassed);
  EXPECT_THAT(CheckContent(mixed + kPut).err, HasSubstr("line 4: an operation of a mixed history needs"));
}

}  // namespace
}  // namespace cairn::torture

#include "cmd/cairnctl/cli/input_file.h"

#include <gtest/gtest.h>
#include <unistd.h>

#include "cmd/cairnctl/cli/exit_code.h"
#include "raft/base/unique_fd.h"

namespace cairn::ctl {
namespace {

absl::StatusOr<InputFile> OpenPipeOf(std::string_view text, std::uint64_t max_bytes) {
  int ends[2] = {-1, -1};
  EXPECT_EQ(pipe(ends), 0);
  const UniqueFd reader(ends[0]);
  const UniqueFd writer(ends[1]);
  EXPECT_EQ(write(writer.get(), text.data(), text.size()), std::ssize(text));
  return InputFile::OpenText("/proc/self/fd/" + std::to_string(reader.get()), max_bytes);
}

TEST(InputFile, ReadsAPipeTwice) {
  absl::StatusOr<InputFile> file = OpenPipeOf("12345", /*max_bytes=*/5);
  ASSERT_TRUE(file.ok());
  EXPECT_EQ(file->ReadRest(5).value_or(""), "12345");
  ASSERT_TRUE(file->Rewind().ok());
  EXPECT_EQ(file->size(), 5U);
  EXPECT_EQ(file->ReadRest(5).value_or(""), "12345");
}

TEST(InputFile, RejectsAPipeAboveItsLimit) {
  absl::StatusOr<InputFile> file = OpenPipeOf("123456", /*max_bytes=*/5);
  ASSERT_TRUE(file.ok());
  EXPECT_EQ(ExitCodeOf(file->ReadRest(100).status()), kInvalidInput);
  EXPECT_EQ(ExitCodeOf(file->Rewind()), kInvalidInput);
}

}  // namespace
}  // namespace cairn::ctl

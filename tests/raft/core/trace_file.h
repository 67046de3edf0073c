#pragma once

#include <functional>
#include <string>
#include <vector>

namespace cairn::raft {

// One block of a trace: comments and commands, a line of dashes, and the expected output.
struct TraceBlock {
  std::vector<std::string> lines;  // Comments and commands, as written.
  std::string expected;            // Lines, each with its line feed.
  int first_line = 0;              // Where the block begins in the file; for messages.
};

// Blocks are separated by empty lines.
std::vector<TraceBlock> ParseTrace(const std::string& text);
std::string FormatTrace(const std::vector<TraceBlock>& blocks);

// Runs each command of the file, and expects the output of each block. With CAIRN_REWRITE_TRACES set, it
// writes that output into the file instead, to be reviewed like code.
void CheckTrace(const std::string& path, const std::function<std::string(const std::string&)>& run_command);

}  // namespace cairn::raft

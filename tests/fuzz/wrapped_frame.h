#pragma once

#include <string>
#include <string_view>

#include "raft/transport/framing.h"

namespace cairn::fuzz {

// Builds a frame from arbitrary fuzzer input (see peer_messages.cc).
std::string FrameFromInput(raft::FrameMagic magic, std::string_view input);

// The inverse, with flag 1. The header's length must fit in two bytes.
std::string InputFromFrame(std::string_view frame);

}  // namespace cairn::fuzz

#pragma once

#include <google/protobuf/message.h>

#include <cstdint>
#include <string>
#include <string_view>

namespace cairn::ctl {

// How the IDs of members and clusters are written. Commands take them in hexadecimal, and jq rounds a number.
enum class MemberIds : std::uint8_t { kNumbers, kHexStrings };

// A JSON string as Go's encoder writes it: <, > and & escaped, bytes that are not UTF-8 replaced.
std::string JsonString(std::string_view text);

// Encodes a message as etcdctl does, which is not protobuf's JSON mapping: fields keep their declared names
// and order and are omitted when zero; integers and enums are numbers; bytes are base64; a oneof is wrapped
// as {"Response":{"ResponsePut":{…}}}.
std::string GoJson(const google::protobuf::Message& message, MemberIds ids = MemberIds::kNumbers);

}  // namespace cairn::ctl

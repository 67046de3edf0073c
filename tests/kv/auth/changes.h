#pragma once

#include <google/protobuf/text_format.h>
#include <gtest/gtest.h>

#include <string>

#include "kv/auth/change.h"

namespace cairn::kv::auth {

inline v1::AuthChange ChangeOf(const std::string& text) {
  v1::AuthChange change;
  EXPECT_TRUE(google::protobuf::TextFormat::ParseFromString("kind: " + text, &change)) << text;
  return change;
}

}  // namespace cairn::kv::auth

#pragma once

#include <cstdint>
#include <initializer_list>
#include <memory>
#include <string>
#include <string_view>

#include "cmd/cairnctl/output/printer.h"

namespace cairn::ctl {

inline constexpr std::int64_t kLease = 0x0568a226ef1e0c10;

inline std::unique_ptr<Printer> PrinterFor(const std::string& format) {
  return MakePrinter({.format = format});
}

inline std::string Cat(std::initializer_list<std::string_view> parts) {
  std::string all;
  for (const std::string_view part : parts) all += part;
  return all;
}

}  // namespace cairn::ctl

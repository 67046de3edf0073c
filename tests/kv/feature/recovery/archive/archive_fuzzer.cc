#include "tests/kv/feature/recovery/archive/parse_anything.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  cairn::kv::recovery::archive::ParseAnything({reinterpret_cast<const char*>(data), size});
  return 0;
}

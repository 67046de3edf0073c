#include "kv/auth/state.h"

namespace cairn::kv::auth {
namespace {

constexpr std::size_t kEntryOverhead = 256;
constexpr std::size_t kItemOverhead = 64;

}  // namespace

Role::Role(std::string the_name, std::vector<Permission> the_permissions)
    : name(std::move(the_name)), permissions(std::move(the_permissions)) {
  std::ranges::stable_sort(permissions, {}, &Permission::key);
  for (const Permission& permission : permissions) {
    if (permission.access != Access::kWrite) readable.Add(permission.key, permission.range_end);
    if (permission.access != Access::kRead) writable.Add(permission.key, permission.range_end);
  }
}

std::size_t Role::bytes() const {
  std::size_t sum = kEntryOverhead + name.size();
  for (const Permission& one : permissions) sum += kItemOverhead + one.key.size() + one.range_end.size();
  return sum;
}

std::size_t User::bytes() const {
  std::size_t sum = kEntryOverhead + name.size();
  for (const std::string& role : roles) sum += kItemOverhead + role.size();
  return sum;
}

}  // namespace cairn::kv::auth

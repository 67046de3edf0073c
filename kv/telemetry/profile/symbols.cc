#include "kv/telemetry/profile/symbols.h"

#include <dlfcn.h>
#include <link.h>

#include <filesystem>
#include <fstream>
#include <span>

namespace cairn::kv::profile {
namespace {

constexpr char kOwnProgram[] = "/proc/self/exe";  // Also after an upgrade has replaced the file.

// Unreadable entries stay zero.
template <class T>
std::vector<T> ReadTable(std::ifstream& file, std::uint64_t offset, std::size_t count) {
  std::vector<T> table(count);
  file.seekg(static_cast<std::streamoff>(offset));
  file.read(reinterpret_cast<char*>(table.data()), static_cast<std::streamsize>(count * sizeof(T)));
  return table;
}

int AddMappings(dl_phdr_info* object, std::size_t /*size*/, void* out) {
  auto& mappings = *static_cast<std::vector<Mapping>*>(out);
  for (const auto& segment : std::span(object->dlpi_phdr, object->dlpi_phnum)) {
    if (segment.p_type != PT_LOAD || (segment.p_flags & PF_X) == 0) continue;
    const std::uintptr_t start = object->dlpi_addr + segment.p_vaddr;
    if (mappings.size() == mappings.capacity()) break;
    mappings.push_back({.start = start,
                        .limit = start + segment.p_memsz,
                        .file_offset = segment.p_offset,
                        .load_bias = object->dlpi_addr,
                        .file = object->dlpi_name});
  }
  return 0;
}

}  // namespace

std::vector<Mapping> ExecutableMappings() {
  std::vector<Mapping> mappings;
  // No allocation under the loader's lock: tcmalloc takes that lock to unwind while it holds its own.
  mappings.reserve(256);
  ::dl_iterate_phdr(&AddMappings, &mappings);
  std::error_code error;
  static const std::string program = std::filesystem::read_symlink(kOwnProgram, error).string();
  mappings.front().file = program;
  return mappings;
}

void NameFunctions(std::map<std::uintptr_t, std::string>& names, const Mapping& program) {
  std::ifstream file(kOwnProgram, std::ios::binary);
  const auto header = ReadTable<Elf64_Ehdr>(file, 0, 1).front();
  const auto sections = ReadTable<Elf64_Shdr>(file, header.e_shoff, header.e_shnum);
  for (const Elf64_Shdr& section : sections) {
    if (section.sh_type != SHT_SYMTAB || section.sh_link >= sections.size()) continue;
    for (const auto& symbol :
         ReadTable<Elf64_Sym>(file, section.sh_offset, section.sh_size / sizeof(Elf64_Sym))) {
      if (ELF64_ST_TYPE(symbol.st_info) != STT_FUNC) continue;
      const std::uintptr_t start = program.load_bias + symbol.st_value;
      for (auto it = names.lower_bound(start); it != names.end() && it->first < start + symbol.st_size;
           ++it) {
        file.seekg(static_cast<std::streamoff>(sections[section.sh_link].sh_offset + symbol.st_name));
        std::getline(file, it->second, '\0');
      }
    }
  }
  for (auto& [address, name] : names) {
    Dl_info info{};
    if (name.empty() && ::dladdr(reinterpret_cast<void*>(address), &info) != 0 && info.dli_sname != nullptr)
      name = info.dli_sname;
  }
}

}  // namespace cairn::kv::profile

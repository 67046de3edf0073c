"""The third-party code in a program, from ninja's records and the ELF file, by Debian source package."""

import dataclasses
import pathlib
import re
import shlex

from system import ROOT, PackageError, run


@dataclasses.dataclass
class Component:
    name: str
    version: str
    packages: set[str] = dataclasses.field(default_factory=set)
    linkage: set[str] = dataclasses.field(default_factory=set)  # Of "static", "shared" and "headers".
    programs: set[str] = dataclasses.field(default_factory=set)

    def copyright(self) -> str:
        texts = set()
        for package in self.packages:
            path = pathlib.Path("/usr/share/doc", package, "copyright")
            if not path.exists():
                raise PackageError(f"the notices need {path}; reinstall {package} with its documentation")
            texts.add(path.read_text(encoding="utf-8", errors="replace"))
        return "\n".join(sorted(texts))


def needed_libraries(elf: pathlib.Path) -> list[str]:
    return re.findall(r"\(NEEDED\).*\[(lib.+)\]", run("readelf", "--dynamic", elf))


def loaded_libraries(program: pathlib.Path) -> dict[str, pathlib.Path]:
    """By soname, including indirect dependencies."""
    return {name: pathlib.Path(path) for name, path in re.findall(r"(\S+) => (/.*) \(0x", run("ldd", program))}


def external_inputs(program: pathlib.Path) -> dict[pathlib.Path, str]:
    """The linkage of each file from outside the source tree. `program` is in the bin/ of its build directory."""
    build = program.parents[1]
    commands = run("ninja", "-C", build, "-t", "commands", program.name)
    objects = re.findall(r" -o (\S+) -c ", commands)
    headers = set(re.findall(r"^    (/.+)$", run("ninja", "-C", build, "-t", "deps", *objects), re.MULTILINE))
    if not headers:
        raise PackageError(f"{build} has no record of the headers of {program.name}; build it again")
    archives = [word for word in shlex.split(commands.splitlines()[-1]) if word.startswith("/") and word.endswith(".a")]
    inputs = {pathlib.Path(header).resolve(): "headers" for header in headers}
    inputs |= {pathlib.Path(archive).resolve(): "static" for archive in archives}
    inputs |= {library.resolve(): "shared" for library in loaded_libraries(program).values()}
    return {path: linkage for path, linkage in inputs.items() if not path.is_relative_to(ROOT) and not path.is_relative_to(build)}


def owners(paths: set[pathlib.Path]) -> dict[pathlib.Path, str]:
    # With a merged /usr, dpkg knows some libraries by their name below /lib.
    names = {name: path for path in paths for name in (str(path), str(path).removeprefix("/usr"))}
    listing = run("dpkg-query", "--search", *names, check=False)
    found = {names[name]: package for package, name in re.findall(r"^([^\s,]+)(?:, \S+)*: (/.+)$", listing, re.MULTILINE)}
    if unowned := paths - found.keys():
        raise PackageError(f"{min(unowned)} is in no Debian package, so its version and licence are unknown")
    return found


def components(programs: list[pathlib.Path]) -> list[Component]:
    inputs = {program.name: external_inputs(program) for program in programs}
    owner = owners({path for paths in inputs.values() for path in paths})
    sources = {package: run("dpkg-query", "--show", "--showformat=${source:Package} ${source:Version}", package)
               for package in set(owner.values())}
    found: dict[str, Component] = {}
    for program, paths in inputs.items():
        for path, linkage in paths.items():
            source = sources[owner[path]]
            name, version = source.split()
            component = found.setdefault(source, Component(name, version))
            component.packages.add(owner[path].split(":")[0])
            component.linkage.add(linkage)
            component.programs.add(program)
    # The kernel's headers only declare its interface. An entry would make scanners report every kernel vulnerability.
    return [found[source] for source in sorted(found) if found[source].packages != {"linux-libc-dev"}]

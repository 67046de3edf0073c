"""The third-party code in a program, from ninja's records and the ELF file, by Debian source package, and GCC."""

import dataclasses
import pathlib
import re
import shlex

from compiler import Compiler
from system import ROOT, PackageError, run
from target import Target


@dataclasses.dataclass(frozen=True)
class Package:
    root: pathlib.Path  # "/" or a sysroot.
    name: str


@dataclasses.dataclass
class Component:
    name: str
    version: str
    from_debian: bool = True
    packages: set[str] = dataclasses.field(default_factory=set)
    linkage: set[str] = dataclasses.field(default_factory=set)  # Of "static", "shared" and "headers".
    programs: set[str] = dataclasses.field(default_factory=set)
    copyright_files: set[pathlib.Path] = dataclasses.field(default_factory=set)

    def copyright(self) -> str:
        texts = set()
        for path in self.copyright_files:
            if not path.exists():
                raise PackageError(f"the notices need {path}; reinstall {path.parent.name} with its documentation")
            texts.add(path.read_text(encoding="utf-8", errors="replace"))
        return "\n".join(sorted(texts))


def needed_libraries(elf: pathlib.Path) -> list[str]:
    return re.findall(r"\(NEEDED\).*\[(lib.+)\]", run("readelf", "--dynamic", elf))


def external_inputs(target: Target, program: pathlib.Path) -> dict[pathlib.Path, str]:
    """The linkage of each file from outside the source tree. `program` is in the bin/ of its build directory."""
    build = program.parents[1]
    commands = run("ninja", "-C", build, "-t", "commands", program.name)
    objects = re.findall(r" -o (\S+) -c ", commands)
    # Paths into the sysroot may be relative to the build directory.
    external = "(?:/|sysroot/).+"
    headers = set(re.findall(f"^    ({external})$", run("ninja", "-C", build, "-t", "deps", *objects), re.MULTILINE))
    if not headers:
        raise PackageError(f"{build} has no record of the headers of {program.name}; build it again")
    archives = [word for word in shlex.split(commands.splitlines()[-1]) if re.fullmatch(rf"{external}\.a", word)]
    inputs = {(build / header).resolve(): "headers" for header in headers}
    inputs |= {(build / archive).resolve(): "static" for archive in archives}
    inputs |= {library.resolve(): "shared" for library in target.loaded_libraries(program).values()}
    return {path: linkage for path, linkage in inputs.items()
            if target.root_of(path) == target.sysroot or not (path.is_relative_to(ROOT) or path.is_relative_to(build))}


def query(root: pathlib.Path, *arguments: str, check: bool = True) -> str:
    return run("dpkg-query", f"--admindir={root / 'var/lib/dpkg'}", *arguments, check=check)


def owners(target: Target, paths: set[pathlib.Path]) -> dict[pathlib.Path, Package]:
    found = {}
    for root in set(map(target.root_of, paths)):
        names = {f"/{path.relative_to(root)}": path for path in paths if target.root_of(path) == root}
        # With a merged /usr, dpkg knows some libraries by their name below /lib.
        names |= {name.removeprefix("/usr"): path for name, path in names.items()}
        listing = query(root, "--search", *names, check=False)
        for package, name in re.findall(r"^([^\s,]+)(?:, \S+)*: (/.+)$", listing, re.MULTILINE):
            found[names[name]] = Package(root, package)
    if unowned := paths - found.keys():
        raise PackageError(f"{min(unowned)} is in no Debian package, so its version and licence are unknown")
    return found


def components(target: Target, compiler: Compiler, programs: list[pathlib.Path]) -> list[Component]:
    inputs = {program.name: {path: linkage for path, linkage in external_inputs(target, program).items()
                             if not compiler.owns(path)} for program in programs}
    owner = owners(target, {path for paths in inputs.values() for path in paths})
    sources = {package: query(package.root, "--show", "--showformat=${source:Package} ${source:Version}", package.name)
               for package in set(owner.values())}
    # GCC installs no licence files. Debian's file for its own version has the same terms.
    found = {"gcc": Component("gcc", compiler.version, from_debian=False, linkage={"headers", "shared"}, programs=set(inputs),
                              copyright_files={pathlib.Path("/usr/share/doc/libstdc++6/copyright")})}
    for program, paths in inputs.items():
        for path, linkage in paths.items():
            source = sources[owner[path]]
            name, version = source.split()
            component = found.setdefault(source, Component(name, version))
            package = owner[path].name.split(":")[0]
            component.packages.add(package)
            component.copyright_files.add(owner[path].root / "usr/share/doc" / package / "copyright")
            component.linkage.add(linkage)
            component.programs.add(program)
    # The kernel's headers only declare its interface. An entry would make scanners report every kernel vulnerability.
    return [found[source] for source in sorted(found)
            if not any(name.startswith("linux-libc-dev") for name in found[source].packages)]

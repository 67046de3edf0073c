"""The tarball. It runs from any directory, and carries the libraries whose sonames differ between distributions."""

import pathlib
import re
import shutil

import linked
from release import DOCUMENTS, LIBRARIES, Release
from system import ROOT, run, write
from target import Target

# Part of a base system, with stable sonames. The host's copies get its security updates.
HOST_LIBRARIES = {"libssl", "libcrypto", "libcrypt", "libsystemd", "libz", "libzstd", "liblz4", "liblzma"}


def is_part_of_glibc(target: Target, library: pathlib.Path) -> bool:
    """Such a library works only with the loader and the libc.so of its own build, and those are always the host's."""
    (package,) = linked.owners(target, {library.resolve()}).values()
    return linked.query(package.root, "--show", "--showformat=${source:Package}", package.name) == "glibc"


def bundle_libraries(target: Target, programs: list[pathlib.Path], directory: pathlib.Path) -> set[str]:
    """Returns the sonames that are left to the host."""
    paths = {name: path for program in programs for name, path in target.loaded_libraries(program).items()}
    from_host, pending = set(), [*programs, *directory.iterdir()]
    while pending:
        for name in linked.needed_libraries(pending.pop()):
            if name in from_host or (directory / name).exists():
                continue
            if name.split(".")[0] in HOST_LIBRARIES or is_part_of_glibc(target, paths[name]):
                from_host.add(name)
            else:
                shutil.copyfile(paths[name], directory / name)
                pending.append(directory / name)
    return from_host


def requirements(target: Target, sonames: set[str], elves: list[pathlib.Path]) -> str:
    """A line for each library, with the newest symbol versions that are needed of it, and those that have no number."""
    headers = run(target.tool("objdump"), "--private-headers", *elves)
    text = ""
    for soname in sorted(sonames):
        needs = "".join(re.findall(rf"required from {re.escape(soname)}:\n((?:    .*\n)+)", headers))
        versions = re.findall(r" (\w+)_(\d[\d.]*)$", needs, re.MULTILINE)
        newest = dict(sorted(versions, key=lambda version: [int(part) for part in version[1].split(".")]))
        unnumbered = sorted(set(re.findall(r" (\w+_[A-Za-z]+)$", needs, re.MULTILINE)))
        words = [*(f"{name}_{number}" for name, number in newest.items()), *unnumbered]
        text += f"  {soname:18}{' '.join(words)}".rstrip() + "\n"
    return text


def build(release: Release, prefix: pathlib.Path, work: pathlib.Path) -> pathlib.Path:
    root = work / f"cairn-{release.version}-linux-{release.target.machine}"
    shutil.copytree(prefix, root, symlinks=True)
    programs = sorted((root / "bin").iterdir())
    from_host = bundle_libraries(release.target, programs, root / LIBRARIES)
    unit = root / "lib/systemd/system/cairnd.service"
    write(unit, re.sub(r"/usr/(bin|share)/", r"/usr/local/\1/", unit.read_text(encoding="utf-8")))
    # Not in lib/systemd, where it would override the unit of an installed etcd.
    write(root / "share/cairn/etcd.service",
          (ROOT / "deploy/etcd.service").read_text(encoding="utf-8").replace("/usr/bin/etcd", "/usr/local/libexec/cairn/etcd"))
    write(root / DOCUMENTS / "README",
          f"cairn {release.version}\n\n`bin/cairnctl cluster up` starts a local cluster. Keep bin/ and lib/ together.\n"
          "The systemd units expect them in /usr/local. libexec/cairn has the programs under etcd's names.\n"
          "The manual begins at docs/README.md, beside this file.\n\n"
          "The host must provide these shared libraries, with at least these symbol versions:\n\n"
          + requirements(release.target, from_host, [*programs, *(root / LIBRARIES).iterdir()]))
    archive = work / f"{root.name}.tar.gz"
    run("tar", "-C", work, "--sort=name", "--owner=0", "--group=0", "--numeric-owner", f"--mtime={release.date.isoformat()}",
        "-czf", archive, root.name)
    return archive

"""What the .deb and the tarball share: the version, and the files below their prefix."""

import dataclasses
import datetime
import pathlib
import shutil

import compiler
import linked
import manuals
import sbom
from system import ROOT, PackageError, link, run, write
from target import Target

DOCUMENTS = "share/doc/cairn"
LIBRARIES = "lib/cairn"
ETCD_NAMES = {"etcd": "cairnd", "etcdctl": "cairnctl", "etcdutl": "cairnctl"}


@dataclasses.dataclass
class Release:
    target: Target
    programs: list[pathlib.Path]
    runtime: dict[str, pathlib.Path]
    components: list[linked.Component]
    version: str
    date: datetime.datetime
    pgo: bool


def describe(target: Target, pgo: bool) -> Release:
    programs = [(ROOT / "build" / ("pgo" if pgo and name == "cairnd" else target.preset) / "bin" / name).resolve()
                for name in manuals.SUMMARIES]
    for program in programs:
        if not program.exists():
            raise PackageError(f"{program} is missing; leave out --no-build")
    version = target.run(programs[0], "--version").split()[1]
    date = datetime.datetime.now(datetime.timezone.utc).replace(microsecond=0)
    if (ROOT / ".git").exists():
        seconds, commit = run("git", "-C", ROOT, "log", "-1", "--no-show-signature", "--format=%ct %h").split()
        date = datetime.datetime.fromtimestamp(int(seconds), datetime.timezone.utc)
        # The time comes first, so that dpkg takes a later commit for an upgrade.
        version += f"+git{date:%Y%m%d%H%M%S}.{commit}"
        if run("git", "-C", ROOT, "status", "--porcelain", "--untracked-files=no"):
            version += ".dirty"
    built_by = compiler.of(target)
    return Release(target, programs, built_by.runtime, linked.components(target, built_by, programs), version, date, pgo)


def copy_manual(prefix: pathlib.Path) -> None:
    """Keeps the paths by which messages and alert rules name the pages."""
    for page in (ROOT / "docs").rglob("*"):
        if page.suffix in (".md", ".png", ".svg"):
            target = prefix / DOCUMENTS / page.relative_to(ROOT)
            target.parent.mkdir(parents=True, exist_ok=True)
            shutil.copyfile(page, target)


def stage(release: Release, prefix: pathlib.Path) -> None:
    (prefix / "bin").mkdir(parents=True)
    (prefix / LIBRARIES).mkdir(parents=True)
    for soname, library in release.runtime.items():
        run(release.target.tool("strip"), "--strip-unneeded", "--remove-section=.comment",
            "-o", prefix / LIBRARIES / soname, library)
        # The compiler's own search path would lead out of the package.
        run("patchelf", "--force-rpath", "--set-rpath", "$ORIGIN", prefix / LIBRARIES / soname)
        (prefix / LIBRARIES / soname).chmod(0o644)
    for program in release.programs:
        # cairnd reads its own symbol table to name the functions in a profile.
        level = "--strip-debug" if program.name == "cairnd" else "--strip-all"
        run(release.target.tool("strip"), level, "--remove-section=.comment", "-o", prefix / "bin" / program.name, program)
        # RPATH, unlike RUNPATH, also applies to the libraries' own dependencies.
        run("patchelf", "--force-rpath", "--set-rpath", f"$ORIGIN/../{LIBRARIES}", prefix / "bin" / program.name)
        pages = manuals.help_pages(release.target, program)
        write(prefix / f"share/man/man1/{program.name}.1.gz",
              manuals.man_page(program.name, pages, release.version.split("+")[0], f"{release.date:%Y-%m-%d}"))
        write(prefix / "share/bash-completion/completions" / program.name, manuals.completion(release.target, program, pages))
        if program.name == "cairnctl":
            for shell, path in (("zsh", "vendor-completions/_cairnctl"), ("fish", "vendor_completions.d/cairnctl.fish")):
                write(prefix / "share" / shell / path, release.target.run(program, "completion", shell))
    # Not in bin/, where they would hide or overwrite an installed etcd.
    for name, target in ETCD_NAMES.items():
        link(prefix / "libexec/cairn" / name, f"../../bin/{target}")
    copy_manual(prefix)
    write(prefix / DOCUMENTS / "THIRD-PARTY-NOTICES", sbom.notices(release.components))
    write(prefix / DOCUMENTS / "sbom.cdx.json", sbom.cyclonedx(release.version, release.date, release.pgo, release.components))
    for name, directory in (("cairnd.service", "lib/systemd/system"), ("prometheus-alerts.yml", "share/cairn"),
                            ("grafana-dashboard.json", "share/cairn")):
        (prefix / directory).mkdir(parents=True, exist_ok=True)
        shutil.copyfile(ROOT / "deploy" / name, prefix / directory / name)

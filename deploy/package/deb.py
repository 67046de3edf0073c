"""The Debian packages: cairn, and cairn-etcd, which puts it in the place of Debian's etcd."""

import email.utils
import os
import pathlib
import shutil

from release import ETCD_NAMES, LIBRARIES, Release
from system import ROOT, link, run, write

DEBIAN = ROOT / "deploy/package/debian"


def pack(name: str, release: Release, root: pathlib.Path, *options: str) -> pathlib.Path:
    documents = root / "usr/share/doc" / name
    write(documents / "copyright", (DEBIAN / "copyright").read_text(encoding="utf-8"))
    if (overrides := DEBIAN / name / "lintian-overrides").exists():
        write(root / "usr/share/lintian/overrides" / name, overrides.read_text(encoding="utf-8"))
    maintainer = f"{os.environ.get('DEBFULLNAME') or 'local build'} <{os.environ.get('DEBEMAIL') or 'nobody@cairn.invalid'}>"
    write(documents / "changelog.gz",
          f"{name} ({release.version}) unstable; urgency=medium\n\n  * See the Git history for the changes.\n\n"
          f" -- {maintainer}  {email.utils.format_datetime(release.date)}\n")
    run("env", f"SOURCE_DATE_EPOCH={release.date.timestamp():.0f}",
        "cpack", "--config", DEBIAN / name / "CPackConfig.cmake", "-B", root.parent, "-R", release.version,
        "-D", f"CPACK_INSTALLED_DIRECTORIES={root};/", "-D", f"CPACK_PACKAGE_CONTACT={maintainer}", *options)
    return next(root.parent.glob(f"{name}_*.deb"))


def library_dependencies(release: Release, root: pathlib.Path) -> str:
    """CPack's own call of dpkg-shlibdeps cannot look into a sysroot."""
    write(root.parent / "debian/control", "")
    sysroot = [f"-S{release.target.sysroot}"] if release.target.sysroot else []
    (root / "DEBIAN").mkdir()  # dpkg-shlibdeps finds the package's own libraries from the directory that has this one.
    found = run("env", "-C", root.parent, f"DEB_HOST_ARCH={release.target.architecture}", "dpkg-shlibdeps", "-O", *sysroot,
                *(root / "usr/bin").iterdir(), *(root / "usr" / LIBRARIES).iterdir())
    (root / "DEBIAN").rmdir()
    return found.strip().removeprefix("shlibs:Depends=")


def build(release: Release, prefix: pathlib.Path, work: pathlib.Path) -> pathlib.Path:
    root = work / "deb-root"
    shutil.copytree(prefix, root / "usr", symlinks=True)
    write(root / "etc/default/cairnd", (DEBIAN / "cairn/cairnd.default").read_text(encoding="utf-8"))
    return pack("cairn", release, root, "-D", f"CPACK_DEBIAN_PACKAGE_ARCHITECTURE={release.target.architecture}",
                "-D", f"CPACK_DEBIAN_PACKAGE_DEPENDS=adduser, {library_dependencies(release, root)}")


def build_etcd(release: Release, work: pathlib.Path) -> pathlib.Path:
    root = work / "deb-etcd-root"
    for name, program in ETCD_NAMES.items():
        link(root / "usr/bin" / name, program)
        link(root / f"usr/share/man/man1/{name}.1.gz", f"{program}.1.gz")
    # Sorts before the administrator's drop-ins, so that those take precedence.
    write(root / "usr/lib/systemd/system/etcd.service.d/00-cairn.conf",
          (DEBIAN / "cairn-etcd/cairn.conf").read_text(encoding="utf-8"))
    # With a conflict instead, etcd-server would stay removed but not purged, and a later purge would delete the data.
    return pack("cairn-etcd", release, root, "-D", f"CPACK_DEBIAN_PACKAGE_DEPENDS=etcd-server, cairn (>= {release.version})")

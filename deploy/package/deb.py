"""The Debian package."""

import email.utils
import os
import pathlib
import shutil

from release import DOCUMENTS, Release
from system import ROOT, run, write

DEBIAN = ROOT / "deploy/package/debian"


def build(release: Release, prefix: pathlib.Path, work: pathlib.Path) -> pathlib.Path:
    root = work / "deb-root"
    shutil.copytree(prefix, root / "usr")
    for name, target in (("cairnd.default", "etc/default/cairnd"), ("copyright", f"usr/{DOCUMENTS}/copyright"),
                         ("lintian-overrides", "usr/share/lintian/overrides/cairn")):
        write(root / target, (DEBIAN / name).read_text(encoding="utf-8"))
    maintainer = f"{os.environ.get('DEBFULLNAME') or 'local build'} <{os.environ.get('DEBEMAIL') or 'nobody@cairn.invalid'}>"
    write(root / "usr" / DOCUMENTS / "changelog.gz",
          f"cairn ({release.version}) unstable; urgency=medium\n\n  * See the Git history for the changes.\n\n"
          f" -- {maintainer}  {email.utils.format_datetime(release.date)}\n")
    run("env", f"SOURCE_DATE_EPOCH={release.date.timestamp():.0f}",
        "cpack", "--config", DEBIAN / "CPackConfig.cmake", "-B", work, "-R", release.version,
        "-D", f"CPACK_INSTALLED_DIRECTORIES={root};/", "-D", f"CPACK_PACKAGE_CONTACT={maintainer}")
    return next(work.glob("*.deb"))

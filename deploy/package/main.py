"""Builds the .deb, the tarball, the SBOM, the third-party notices and their checksums."""

import argparse
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile

import deb
import manuals
import release
import signing
import tarball
from system import ROOT, PackageError


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="./dev package", description=__doc__)
    parser.add_argument("--quick", action="store_true", help="leave out the profile-guided build of cairnd")
    parser.add_argument("--key", type=pathlib.Path, metavar="FILE", help="sign the checksums with this SSH private key")
    parser.add_argument("--out", type=pathlib.Path, metavar="DIR", help="an empty directory (default: dist, which is replaced)")
    parser.add_argument("--no-build", action="store_true", help="pack the programs in build/ as they are")
    return parser.parse_args()


def build_programs(pgo: bool) -> None:
    targets = [name for name in manuals.SUMMARIES if not (pgo and name == "cairnd")]
    subprocess.run([ROOT / "dev", "build", "release", *targets], check=True)
    if pgo:
        subprocess.run([ROOT / "dev", "build", "--pgo"], check=True)


def pack(pgo: bool, work: pathlib.Path) -> pathlib.Path:
    """Returns the directory of the results."""
    described = release.describe(pgo)
    prefix, results = work / "prefix", work / "results"
    release.stage(described, prefix)
    results.mkdir()
    shutil.move(deb.build(described, prefix, work), results)
    shutil.move(tarball.build(described, prefix, work), results)
    for name in ("sbom.cdx.json", "THIRD-PARTY-NOTICES"):
        shutil.copy(prefix / release.DOCUMENTS / name, results)
    signing.write_checksums(results)
    return results


def main(arguments: argparse.Namespace) -> None:
    out = (arguments.out or ROOT / "dist").resolve()
    # Before the build, which takes minutes.
    if not shutil.which("dpkg-query"):
        raise PackageError("packaging needs Debian; elsewhere use `cmake --install` (docs/install.md)")
    if arguments.out and out.exists() and any(out.iterdir()):
        raise PackageError(f"{out} is not empty")
    if arguments.key and arguments.key.resolve().is_relative_to(out):
        raise PackageError(f"keep the key outside {out}, which is replaced")
    signer = signing.public_key(arguments.key) if arguments.key else None
    if not arguments.no_build:
        build_programs(pgo=not arguments.quick)

    print("\n== packing", flush=True)
    os.umask(0o022)
    with tempfile.TemporaryDirectory(prefix="cairn-package-") as work:
        results = pack(not arguments.quick, pathlib.Path(work))
        if arguments.key:
            signing.sign(results, arguments.key)
        if not arguments.out and out.exists():
            shutil.rmtree(out)
        shutil.copytree(results, out, dirs_exist_ok=True)
    print(*sorted(out.iterdir()), sep="\n")
    print("\nTo verify, in that directory:", *signing.verification(signer), sep="\n  ")


if __name__ == "__main__":
    try:
        main(parse_arguments())
    except (PackageError, OSError, subprocess.CalledProcessError) as failure:
        sys.exit(f"dev: {failure}")

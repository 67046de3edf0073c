"""Builds the Debian packages, the tarball, the Helm chart, the SBOM, the third-party notices and their checksums."""

import argparse
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile

import chart
import deb
import manuals
import release
import signing
import tarball
from system import ROOT, PackageError
from target import Target, select


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="./dev package", description=__doc__)
    parser.add_argument("--quick", action="store_true", help="leave out the profile-guided build of cairnd")
    parser.add_argument("--arch", help="default: this machine's; elsewhere, arm64 is cross-compiled into dist/arm64, as --quick")
    parser.add_argument("--key", type=pathlib.Path, metavar="FILE", help="sign the checksums with this SSH private key")
    parser.add_argument("--out", type=pathlib.Path, metavar="DIR", help="an empty directory (default: dist, over the last run)")
    parser.add_argument("--no-build", action="store_true", help="pack the programs in build/ as they are")
    return parser.parse_args()


def build_programs(target: Target, pgo: bool) -> None:
    programs = [name for name in manuals.SUMMARIES if not (pgo and name == "cairnd")]
    subprocess.run([ROOT / "dev", "build", target.preset, *programs], check=True)
    if pgo:
        subprocess.run([ROOT / "dev", "build", "--pgo"], check=True)


def pack(target: Target, pgo: bool, work: pathlib.Path) -> pathlib.Path:
    """Returns the directory of the results."""
    described = release.describe(target, pgo)
    prefix, results = work / "prefix", work / "results"
    release.stage(described, prefix)
    results.mkdir()
    shutil.move(deb.build(described, prefix, work), results)
    shutil.move(deb.build_etcd(described, work), results)
    shutil.move(tarball.build(described, prefix, work), results)
    chart.build(described.date, results)
    for name in ("sbom.cdx.json", "THIRD-PARTY-NOTICES"):
        shutil.copy(prefix / release.DOCUMENTS / name, results)
    signing.write_checksums(results)
    return results


def publish(results: pathlib.Path, out: pathlib.Path) -> list[pathlib.Path]:
    """Replaces the results of the previous run, and keeps every other file in `out`."""
    out.mkdir(parents=True, exist_ok=True)
    sums = out / signing.SUMS
    previous = sums.read_text(encoding="utf-8", errors="replace").split() if sums.exists() else []
    for package in [*out.glob("cairn*.deb"), *out.glob("cairn-*.tar.gz"), *out.glob("cairn-*.tgz")]:
        if package.name in previous:
            package.unlink()
    sums.with_suffix(".sig").unlink(missing_ok=True)
    return [shutil.copyfile(path, out / path.name) for path in sorted(results.iterdir())]


def main(arguments: argparse.Namespace) -> None:
    # Before the build, which takes minutes.
    if not shutil.which("dpkg-query"):
        raise PackageError("packaging needs Debian; elsewhere use `cmake --install` (docs/getting-started/install.md)")
    target = select(arguments.arch)
    pgo = not arguments.quick and not target.sysroot  # The training load needs the real processor.
    # The SBOM, the notices and the checksums have the same names for every architecture.
    out = (arguments.out or ROOT / "dist" / (target.architecture if target.sysroot else "")).resolve()
    if arguments.out and out.exists() and any(out.iterdir()):
        raise PackageError(f"{out} is not empty")
    signer = signing.public_key(arguments.key) if arguments.key else None
    if not arguments.no_build:
        build_programs(target, pgo)

    print("\n== packing", flush=True)
    os.umask(0o022)
    with tempfile.TemporaryDirectory(prefix="cairn-package-") as work:
        results = pack(target, pgo, pathlib.Path(work))
        if arguments.key:
            signing.sign(results, arguments.key)
        print(*publish(results, out), sep="\n")
    print("\nTo verify, in that directory:", *signing.verification(signer), sep="\n  ")


if __name__ == "__main__":
    try:
        main(parse_arguments())
    except (PackageError, OSError, subprocess.CalledProcessError) as failure:
        sys.exit(f"dev: {failure}")

"""Checksums, and their signature by OpenSSH."""

import hashlib
import pathlib
import shlex

from system import PackageError, run, write

SUMS = "SHA256SUMS"


def write_checksums(directory: pathlib.Path) -> None:
    lines = [f"{hashlib.sha256(path.read_bytes()).hexdigest()}  {path.name}\n" for path in sorted(directory.iterdir())]
    write(directory / SUMS, "".join(lines))


def public_key(key: pathlib.Path) -> str:
    try:
        return " ".join(run("ssh-keygen", "-y", "-f", key).split()[:2])
    except PackageError as error:
        raise PackageError(f"--key takes an SSH private key as ssh-keygen writes it, with LF line ends; {error}") from error


def sign(directory: pathlib.Path, key: pathlib.Path) -> None:
    run("ssh-keygen", "-Y", "sign", "-f", key, "-n", "file", directory / SUMS)


def verification(signer: str | None) -> list[str]:
    """Shell commands, to be run in the directory."""
    check = f"sha256sum --check {SUMS}"
    if signer is None:
        return [check]
    return [f"echo {shlex.quote(f'cairn {signer}')} > allowed_signers",
            f"ssh-keygen -Y verify -f allowed_signers -I cairn -n file -s {SUMS}.sig < {SUMS} && {check}"]

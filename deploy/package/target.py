"""The architecture that the packages are for: this machine's, or arm64 by cross-compiling."""

import dataclasses
import pathlib
import platform
import re

from system import ROOT, PackageError, run


@dataclasses.dataclass(frozen=True)
class Target:
    architecture: str  # Debian's name.
    machine: str  # The kernel's name.
    sysroot: pathlib.Path | None = None  # Set when cross-compiling.

    @property
    def preset(self) -> str:
        return self.architecture if self.sysroot else "release"

    def tool(self, name: str) -> str:
        """The program of binutils that knows this architecture."""
        return f"{self.machine}-linux-gnu-{name}" if self.sysroot else name

    def run(self, *command: str | pathlib.Path) -> str:
        """Runs a program that was built for this architecture."""
        return run(f"qemu-{self.machine}", "-L", self.sysroot, *command) if self.sysroot else run(*command)

    def root_of(self, path: pathlib.Path) -> pathlib.Path:
        """The root whose packages own `path`. A cross compiler's own headers are the host's."""
        return self.sysroot if self.sysroot and path.is_relative_to(self.sysroot) else pathlib.Path("/")

    def loaded_libraries(self, program: pathlib.Path) -> dict[str, pathlib.Path]:
        """By soname, including indirect dependencies."""
        listing = self.run("-E", "LD_TRACE_LOADED_OBJECTS=1", program) if self.sysroot else run("ldd", program)
        return {name: pathlib.Path(self.sysroot or "/", path) for name, path in re.findall(r"(\S+) => /(.*) \(0x", listing)}


def select(architecture: str | None) -> Target:
    native = run("dpkg", "--print-architecture").strip()
    if architecture in (None, native):
        return Target(native, platform.machine())
    if architecture != "arm64":
        raise PackageError(f"on this machine, --arch takes {' or '.join(sorted({native, 'arm64'}))}, not '{architecture}'")
    return Target("arm64", "aarch64", (ROOT / "build/arm64/sysroot").resolve())

"""podman with a store of its own. It never pulls, and its containers end with the `with` block."""

import shutil

from harness.deploy_tools import can_unshare
from harness.programs import run

# podman's defaults exceed the hard limits of some machines.
LIMITS = ("--ulimit=nofile=4096:4096", "--ulimit=nproc=4096:4096")


def available():
    return all(map(shutil.which, ("podman", "runc", "debootstrap"))) and can_unshare()


class Podman:
    def __init__(self, directory):
        # vfs works on any file system, and runc, unlike crun, with any cgroup layout.
        self.command = ["podman", f"--root={directory}/store", f"--runroot={directory}/run", f"--tmpdir={directory}/tmp",
                        "--storage-driver=vfs", "--runtime=runc", "--cgroup-manager=cgroupfs", "--events-backend=none"]

    def __enter__(self):
        return self

    def __exit__(self, *error):
        self.remove_containers()

    def __call__(self, *arguments):
        return run(*self.command, *arguments, timeout=900)

    def build(self, *arguments):
        self("build", "--pull-never", "--network=host", *LIMITS, *arguments)

    def run_command(self, *arguments):
        return [*self.command, "run", "--rm", "--pull=never", "--timeout=900", "--http-proxy=false", *LIMITS, *arguments]

    def run(self, *arguments):
        return run(*self.run_command(*arguments))

    def remove_containers(self):
        self("rm", "--all", "--force", "--time=0")

"""Takes the place of systemctl on a host of hosts.py, for cairnd.service alone.

Of the unit and its drop-ins it follows the user, the environment, StateDirectory=, LogsDirectory=, RequiresMountsFor=,
ReadWritePaths= and Type=notify. It never restarts a member, so a procedure cannot succeed by a retry that its page lacks.
"""

import contextlib
import os
import pathlib
import pwd
import signal
import socket
import subprocess
import sys
import time

UNIT = pathlib.Path("/run/cairnd.service")
DROP_INS = pathlib.Path("/etc/systemd/system/cairnd.service.d")
LOADED = pathlib.Path("/run/drop-ins")  # As of the last daemon-reload.
STATE = pathlib.Path("/run/state")  # "activating PID", "active PID" or "exited CODE".
ENABLED = pathlib.Path("/etc/systemd/system/multi-user.target.wants/cairnd.service")
JOURNAL = pathlib.Path("/run/journal")
# The long timeout keeps a busy machine from causing an election in the middle of a command. The limit shrinks the log's files.
TEST_SETTINGS = {"ETCD_ELECTION_TIMEOUT": "2000", "ETCD_MEMORY_LIMIT": "256MiB"}


def assignments(text):
    """As in systemd, a comment is a whole line: a # after a value belongs to the value."""
    return [line.split("=", 1) for line in text.splitlines() if "=" in line and not line.startswith("#")]


def directive(name):
    text = UNIT.read_text() + (LOADED.read_text() if LOADED.exists() else "")
    return [word for key, value in assignments(text) if key == name for word in value.split()]


def state():
    return STATE.read_text().split() if STATE.exists() else ["exited", "0"]


def set_state(text):
    STATE.with_suffix(".new").write_text(text)
    STATE.with_suffix(".new").rename(STATE)


def wait_while(*states):
    while state()[0] in states:
        time.sleep(0.02)


def launch():
    user = pwd.getpwnam(*directive("User"))
    directory = pathlib.Path("/var/lib", *directive("StateDirectory"))
    directory.mkdir(exist_ok=True)
    if directory.stat().st_uid != user.pw_uid:
        subprocess.run(["chown", "-R", f"{user.pw_uid}:{user.pw_gid}", directory], check=True)
    for name in directive("LogsDirectory"):
        logs = pathlib.Path("/var/log", name)
        logs.mkdir(int(("755", *directive("LogsDirectoryMode"))[-1], 8), exist_ok=True)
        os.chown(logs, user.pw_uid, user.pw_gid)
    for path in (str(directory), *directive("ReadWritePaths")):
        assert path in directive("RequiresMountsFor") or not os.path.ismount(path), f"the unit does not wait for {path}"
    environment = {**TEST_SETTINGS, "PATH": os.environ["PATH"], "HOME": user.pw_dir, "NOTIFY_SOCKET": "/run/notify"}
    environment.update(word.split("=", 1) for word in directive("Environment"))
    environment.update(assignments(pathlib.Path(directive("EnvironmentFile")[0].lstrip("-")).read_text()))
    protect = "" if "/mnt/backup" in directive("ReadWritePaths") else "mount -o remount,bind,ro /mnt/backup"
    become = f"setpriv --reuid {user.pw_uid} --regid {user.pw_gid} --clear-groups" if user.pw_uid else ""
    with JOURNAL.open("ab") as journal:
        return subprocess.Popen(["unshare", "--mount", "sh", "-ec", f"{protect}\nexec {become} cairnd"], env=environment,
                                cwd="/", stdout=journal, stderr=journal)


def supervise():
    """Closes standard output once the member has a state."""
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as notifications:
        pathlib.Path("/run/notify").unlink(missing_ok=True)
        notifications.bind("/run/notify")
        os.chmod("/run/notify", 0o666)
        notifications.settimeout(0.05)
        member = launch()
        set_state(f"activating {member.pid}")
        os.close(sys.stdout.fileno())
        while member.poll() is None:
            with contextlib.suppress(TimeoutError):
                if b"READY=1" in notifications.recv(4096):
                    set_state(f"active {member.pid}")
    set_state(f"exited {member.returncode}")


def start(block):
    if state()[0] == "exited":
        with JOURNAL.open("ab") as journal:
            supervisor = subprocess.Popen([sys.executable, __file__, "supervise"], stdin=subprocess.DEVNULL,
                                          stdout=subprocess.PIPE, stderr=journal, start_new_session=True)
        supervisor.stdout.read()
    if block:
        wait_while("activating")
    if state()[0] == "exited":
        sys.exit("Job for cairnd.service failed.")


def stop(codes=("0",)):
    name, pid = state()
    if name != "exited":
        os.kill(int(pid), signal.SIGTERM)
        wait_while("activating", "active")
        assert name == "activating" or state() in [["exited", code] for code in codes], state()


def main(arguments):
    match [word for word in arguments if word != "--no-block"]:
        case ["supervise"]:
            supervise()
        case ["daemon-reload"]:
            LOADED.write_text("".join(path.read_text() for path in sorted(DROP_INS.glob("*.conf"))))
        case ["enable", "cairnd"]:
            ENABLED.parent.mkdir(exist_ok=True)
            ENABLED.touch()
        case ["disable", "--now", "cairnd"]:
            ENABLED.unlink(missing_ok=True)
            stop(codes=("0", "3"))  # This follows a removal, and a member that has just learned of that exits with 3.
        case ["is-enabled", "cairnd"]:
            sys.exit(0 if ENABLED.exists() else 1)
        case ["stop", "cairnd"]:
            stop()
        case ["start" | "restart" as verb, "cairnd"]:
            if verb == "restart":
                stop()
            start(block="--no-block" not in arguments)
        case _:
            sys.exit(f"not supported: systemctl {' '.join(arguments)}")


if __name__ == "__main__":
    main(sys.argv[1:])

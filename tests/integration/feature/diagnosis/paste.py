"""What a command must satisfy before we print it: it may be pasted into any shell, on any host."""

import re
import subprocess

# These read no cluster, or name one by its directory.
NEEDS_NO_ENDPOINTS = re.compile(r"cairnctl (\w+ \w+ --help|cluster (status|logs \d|restart \d) --dir |cert renew --dir )")
STOPS_A_MEMBER = re.compile(r"systemctl (stop|restart) |kubectl .*(delete|set env) |docker compose (up|restart|stop) |"
                            r"=\d+ cairnctl cluster restart ")
CHANGES_FILES = re.compile(r"\b(rm|mv|mkdir|chown|chmod|sed) |>>|cert renew --dir ")
IN_CONTAINER = re.compile(r"(kubectl (-n \S+ )?exec \S+ --|docker compose exec -T -- \S+) ")
READS = re.compile(r"(grep|df|findmnt|namei|iostat|ss|pgrep|journalctl|timedatectl status|patroni --version|docker ps|"
                   r"docker compose logs|kubectl (-n \S+ )?(get|describe|logs|rollout status)|"
                   r"systemctl (status|cat|is-enabled))\b")


def steps_of(line):
    """Each simple command, with those that must have succeeded before it."""
    for chain in line.split("; "):
        steps = [step.strip() for step in chain.split("&&")]
        yield from ((step, steps[:index]) for index, step in enumerate(steps))


def problems_of(command, unit=None, from_manual=False):
    """`unit` runs the members. The manual names the cluster and the host once, in its text, so its commands need not."""
    if subprocess.run(["bash", "-n", "-c", command], check=False, timeout=30).returncode:
        yield "is no shell command"
    for line in command.replace("&&\n", "&&").splitlines():
        for step, before in steps_of(line):
            stops = STOPS_A_MEMBER.search(step)
            if stops and not any("doctor --without " in each for each in before):
                yield f"stops a member that the quorum may need: {step}"
            if not from_manual:
                yield from (f"{problem}: {step}" for problem in problems_of_step(step, before, unit))


def problems_of_step(step, before, unit):
    stops, changes = STOPS_A_MEMBER.search(step), CHANGES_FILES.search(step)
    step = IN_CONTAINER.sub("", step, 1) if (inside := IN_CONTAINER.match(step)) else step
    if "#" in step.split():
        yield "has a comment, which an interactive zsh takes for arguments"
    if step.startswith("cairnctl ") and not inside and not NEEDS_NO_ENDPOINTS.match(step):
        if not re.match(r"cairnctl --endpoints=\S*[:/]", step):
            yield "names no cluster"
    if (stops or changes) and "cairnctl cluster" not in step and not any("grep -x 'incarnation " in each for each in before):
        yield "does not check that it is at the right member"
    if named := re.match(r"systemctl [\w-]+ (\S+)|journalctl .*-u (\S+)", step):
        if (named[1] or named[2]) != unit:
            yield f"names a unit that does not run the member ({unit} does)"
    if step.startswith("systemctl start ") and f"systemctl is-enabled {unit}" not in before:
        yield "may start a unit that this host does not use"
    if "/etc/default/" in step and (unit != "cairnd.service" or "/etc/default/cairnd" not in step):
        yield "changes a file that the unit may not read"
    if not (stops or changes or READS.match(step) or step.startswith(("cairnctl ", "systemctl start ", ": on "))):
        yield "is of a kind that this check does not know"

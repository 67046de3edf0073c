"""Measures one cairnd beside etcd, and writes the figures into docs/reference/performance.md and README.md.

Each part's output is saved as it ends. A second run with the same programs measures only the parts that have not passed.
"""

import argparse
import dataclasses
import hashlib
import json
import os
import pathlib
import platform
import re
import shutil
import subprocess
import sys
import time

from publish_pages import Results, write_pages

ROOT = pathlib.Path(__file__).resolve().parents[2]
HELPERS = ("cairnctl", "cairn-bench", "network_disk", "make_etcd_snapshot", "client_caller")
# Unlike --quick, these keep the full warm-up, without which a flood would begin after the load that it is to disturb.
NO_TRIALS = dict.fromkeys(("rounds", "kubernetes_rounds", "node_lease_seconds", "low_rate_rounds", "secure_rounds",
                           "neighbor_rounds", "expiring_leases", "session_turns", "many_keys", "most_keys", "failovers"), 0)


@dataclasses.dataclass
class Part:
    name: str
    seconds: int  # Expected, on two slow cores.
    command: list[str]


def plan(folder: pathlib.Path, etcds: dict[str, pathlib.Path]) -> list[Part]:
    programs = folder / "bin"
    cairnd = str(programs / "cairnd")

    def compare(name: str, seconds: int, *switches: str, etcd: str = "new", **sizes: object) -> Part:
        sizes = {**NO_TRIALS, "duration": 2, **sizes}
        flags = [f"--{flag.replace('_', '-')}={value}" for flag, value in sizes.items()]
        return Part(name, seconds, [str(programs / "cairn-bench"), "compare", "--json", f"--cairn={cairnd}",
                                    f"--etcd={etcds[etcd]}", f"--data={folder}", f"--html={folder / name}.html",
                                    *switches, *flags])

    def script(name: str, seconds: int, file: str, *arguments: str) -> Part:
        return Part(name, seconds, [sys.executable, "-B", str(ROOT / "tests/bench" / file), *arguments])

    def steady(name: str, seconds: int, servers: int, setup: str, load: str) -> Part:
        """Of cairn, the newer etcd and the older one, the first so many `servers`."""
        named = [f"cairn={cairnd}", f"etcd={etcds['new']}", f"etcd-old={etcds['old']}"][:servers]
        return script(name, seconds, "steady_load.py", f"--programs={programs}", *setup.split(), *named, "--", *load.split())

    lean = "--lean --channels=3 --clients=8192"
    return [
        compare("sustained", 620, "--quick", sustained_put_seconds=300),
        *(steady(disk, 620, 2, f"--disk={disk} --parts=5", f"{lean} --rate=5000 --duration=60") for disk in ("gp3", "p10")),
        steady("gp3-large", 260, 2, "--disk=gp3 --parts=5", f"{lean} --rate=500 --value-size=10000 --duration=24"),
        steady("low-latency", 330, 3, "--rounds=3", f"{lean} --max-p99=10 --duration=4"),
        steady("half-peak", 260, 2, "--rounds=3 --half-peak", f"{lean} --duration=20"),
        steady("many-watchers", 340, 3, "--rounds=5", "--watchers=10000 --channels=8 --rate=10 --duration=20"),
        steady("frequent-events", 80, 3, "--rounds=5", "--watchers=100 --channels=8 --rate=500 --duration=4"),
        steady("threads", 35, 1, "--parts=5", "--lean --channels=3 --clients=1024 --duration=6"),
        *(script(name, 150, "operations.py", f"--cairn={cairnd}", f"--etcd={etcds['new']}", *switches)
          for name, *switches in (("operations",), ("operations-secure", "--secure"))),
        compare("failover", 120, failovers=15),
        *(compare(f"short-{etcd}", 300, "--quick", etcd=etcd, rounds=5) for etcd in etcds),
        *(compare(f"tls-{etcd}", 110, etcd=etcd, duration=1.5, kubernetes_rounds=3, low_rate_rounds=5) for etcd in etcds),
        compare("many-keys", 120, duration=4, many_keys=1_000_000),
        compare("neighbors", 170, duration=10, neighbor_rounds=1),  # 1,000 puts beside each flood.
        compare("features", 80, secure_rounds=5, session_turns=6, expiring_leases=100_000),
        compare("node-leases", 245, sustained_lease_seconds=108, kubernetes_nodes=30_000),
        script("quotas", 140, "quotas.py", str(programs), "--rounds=3", "--seconds=14", "--keys=200000"),
        *(script(trial, seconds, "recovery.py", f"--cairnd={cairnd}", "--megabytes=500", trial)
          for trial, seconds in (("wiped", 25), ("hung", 15), ("starved", 10), ("idle", 50))),
        script("removal", 70, "compaction_cost.py", "--value-size=256", "--skewed", "--keys=1000000", "--revisions=600000",
               "--rounds=2", cairnd),
        script("migration", 120, "migration_cost.py", "--live-gb=0.5", "--swap-gb=2", "--seconds=15"),
        script("restore", 60, "archive_cost.py", f"--bin={programs}", "--scale=0.5"),
        compare("large-store", 900, "--quick", large_store_mb=20_000),  # Last, because it alone needs no quiet machine.
    ]


def version_of(program: pathlib.Path) -> str:
    return subprocess.check_output([program, "--version"], text=True, timeout=60).splitlines()[0]


def build_of(cairnd: pathlib.Path) -> str:
    cache = cairnd.parent.parent / "CMakeCache.txt"
    if cache.exists() and re.search(r"^CAIRN_PROFILE:\w+=use$", cache.read_text(encoding="utf-8"), re.MULTILINE):
        return "the build with profile-guided optimization"
    return "the default build" if cache.exists() and cache.parent.name == "release" else "a custom build"


def describe(cairnd: pathlib.Path, etcds: dict[str, pathlib.Path]) -> dict[str, str]:
    model = re.search(r"^model name\s*: (.*)", pathlib.Path("/proc/cpuinfo").read_text(encoding="utf-8"), re.MULTILINE)
    return {"cairnd": version_of(cairnd), "sha256": hashlib.sha256(cairnd.read_bytes()).hexdigest(), "build": build_of(cairnd),
            "cpu": model[1] if model else platform.machine(), "cores": str(len(os.sched_getaffinity(0))),
            "system": platform.freedesktop_os_release()["PRETTY_NAME"],
            **{f"etcd-{name}": version_of(etcd).removeprefix("etcd Version: ") for name, etcd in etcds.items()}}


def save(path: pathlib.Path, data: object) -> None:
    partial = path.with_suffix(".partial")
    partial.write_text(json.dumps(data), encoding="utf-8")
    partial.replace(path)


def prepare(folder: pathlib.Path, setup: dict[str, str], programs: dict[str, pathlib.Path]) -> None:
    """Rejects results of another setup, and copies the programs so that a build during the run cannot replace them."""
    (folder / "bin").mkdir(parents=True, exist_ok=True)
    if not (folder / "setup.json").exists():
        save(folder / "setup.json", setup)
    saved = Results(folder).setup
    # The name of the build comes from the program's folder, so that of the copy differs.
    if changed := [key for key in setup if key != "build" and setup[key] != saved[key]]:
        raise ValueError(f"the results in {folder} differ in {', '.join(changed)}; remove that folder to start again, "
                         f"or continue with the same programs and --cairn {folder}/bin/cairnd")
    for name, program in programs.items():
        if program != folder / "bin" / name:
            shutil.copy(program, folder / "bin" / name)


def stolen_seconds() -> float:
    """The time for which the hypervisor has run something else on a core, on average."""
    ticks = int(pathlib.Path("/proc/stat").read_text(encoding="ascii").split()[8])
    return ticks / os.sysconf("SC_CLK_TCK") / (os.cpu_count() or 1)


def measure(part: Part, folder: pathlib.Path) -> None:
    print(f"\n== {time.strftime('%T')} {part.name}, about {part.seconds} s", flush=True)
    began, stolen = time.monotonic(), stolen_seconds()
    with subprocess.Popen(part.command, stdout=subprocess.PIPE, encoding="utf-8") as process:
        try:
            output = process.communicate()[0]
        finally:
            process.wait()  # After Ctrl-C, the benchmark stops its servers and removes their data.
    report = json.loads(output) if output.startswith("{") and output.endswith("}\n") else {}
    # The row about maintenance covers only its first seconds.
    failures = [text for text in report.get("failed_trials", []) if not text.startswith("the end of the maintenance")]
    if process.returncode != 0:
        failures.append(f"exit code {process.returncode}")
    seconds = time.monotonic() - began
    steal = 100 * (stolen_seconds() - stolen) / seconds
    save(folder / f"{part.name}.json", {"command": part.command, "seconds": seconds, "steal": steal, "failures": failures,
                                        "report": report, "text": "" if report else output})
    figures = [f"{load['name']}; {row['label']}: cairn {row['cairn']}, etcd {row['etcd']}, ratio {row['ratio']}"
               for load in report.get("loads", []) for row in load["figures"]]
    lines = figures if report else output.splitlines()
    print(*lines, *(f"Warning: {text}" for text in report.get("warnings", [])), *(f"FAILED: {text}" for text in failures),
          f"Steal time: {steal:.1f} %", sep="\n", flush=True)


def main() -> None:
    def path(text: str) -> pathlib.Path:
        return pathlib.Path(text).resolve()

    parser = argparse.ArgumentParser(prog="./dev bench --publish", description=__doc__)
    parser.add_argument("--cairn", type=path, default=ROOT / "build/release/bin/cairnd", help="the cairnd to measure")
    parser.add_argument("--etcd", type=path, default=ROOT / "build/etcd-3.5/usr/bin/etcd", help="with etcdctl beside it")
    parser.add_argument("--old-etcd", type=path, default="/usr/bin/etcd", help="a second etcd for the short loads")
    parser.add_argument("--results", type=path, default=ROOT / "build/publish", help="the folder for results and servers' data")
    mode = parser.add_mutually_exclusive_group()
    mode.add_argument("--only", nargs="+", default=[], metavar="PART", help="measure these parts, even if they have passed")
    mode.add_argument("--render", action="store_true", help="write the pages from the saved results, without measuring")
    options = parser.parse_args()
    folder, etcds = options.results, {"old": options.old_etcd, "new": options.etcd}
    parts = {part.name: part for part in plan(folder, etcds)}
    if unknown := [name for name in options.only if name not in parts]:
        parser.error(f"there is no part {unknown[0]}; the parts are {', '.join(parts)}")
    if not options.render:
        prepare(folder, describe(options.cairn, etcds),
                {"cairnd": options.cairn} | {name: ROOT / "build/release/bin" / name for name in HELPERS})
        os.environ.update(CAIRN_BIN=str(folder / "bin"), ETCD_BIN=str(options.etcd.parent))  # For migration_cost.py.
        os.environ["GRPC_ENABLE_FORK_SUPPORT"] = "0"  # For operations.py, which forks only to execute programs.
        for name in options.only or Results(folder).not_passed(parts):
            measure(parts[name], folder)
    results = Results(folder)
    complete = write_pages(ROOT, results)
    print(f"\nWrote README.md and docs/reference/performance.md from the results in {folder}.")
    if remaining := results.not_passed(parts):
        sys.exit(f"Not passed: {', '.join(remaining)}. './dev bench --publish' continues with these parts.")
    if not complete:
        sys.exit("The results lack some figures, which the pages show as not measured.")


if __name__ == "__main__":
    try:
        main()
    except (OSError, ValueError, subprocess.SubprocessError) as error:
        sys.exit(f"Error: {error}")
    except KeyboardInterrupt:
        sys.exit("Interrupted. The same command continues with the part that was running.")

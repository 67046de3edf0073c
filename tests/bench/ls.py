"""`cairnctl ls` of ten entries above many keys and above a tenth of them, beside `get --keys-only`, `export` and `import`.

/usr/bin/python3 tests/bench/ls.py build/release/bin/cairnctl build/release/bin/cairnd

The server, cairnd or etcd, is one member. Times include the start of cairnctl, and every listing is checked.
"""

import argparse
import pathlib
import statistics
import subprocess
import sys
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "integration"))

from cluster import Cluster  # noqa: E402

ENTRIES = 10


def measure(cairnctl, server, keys):
    with Cluster(server, nodes=1) as cluster:
        def run(*arguments):
            start = time.perf_counter()
            output = subprocess.run([cairnctl, "--endpoints", cluster.endpoints, "--command-timeout", "60s", *arguments],
                                    capture_output=True, check=True, timeout=600).stdout
            return time.perf_counter() - start, output

        def report(label, seconds):
            print(f"{keys:>9} keys  {label:18} {1000 * seconds:9.1f} ms", flush=True)

        source = cluster.directory / "keys.jsonl"
        with source.open("w") as file:
            file.writelines(f'{{"key":"/data/{entry}/{number:09}","value":"{number:064}"}}\n'
                            for entry in range(ENTRIES) for number in range(keys // ENTRIES))
        report("import", run("import", source)[0])
        times, listings = zip(*(run("ls", "/data/") for _ in range(10)))
        assert set(listings) == {b"".join(b"%8d  /data/%d/\n" % (keys // ENTRIES, entry) for entry in range(ENTRIES))}
        report("first ls", times[0])
        report("later ls, median", statistics.median(times[1:]))
        report("get --keys-only", run("get", "/data/", "--prefix", "--keys-only")[0])
        seconds, exported = run("export", "/data/")
        assert exported == source.read_bytes()
        report("export", seconds)


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("cairnctl")
    parser.add_argument("server")
    parser.add_argument("--keys", type=int, default=1_000_000)
    options = parser.parse_args()
    if options.keys < 10 * ENTRIES:
        parser.error(f"--keys must be at least {10 * ENTRIES}")
    for keys in (options.keys // 10, options.keys):
        measure(options.cairnctl, options.server, keys)


if __name__ == "__main__":
    main()

"""No files include each other, directly or through others; x.h and x.cc count as one. Argument: the root of the tree."""

import graphlib
import pathlib
import re
import sys
import tempfile

# Endpoints owns both, and they call it back.
ALLOWED = {("kv/client/login", "kv/client/endpoints"), ("kv/client/connect_diagnosis", "kv/client/endpoints")}


def find_cycle(root):
    graph = graphlib.TopologicalSorter()
    for folder in ("raft", "kv", "jepsen", "cmd"):
        for path in [*root.glob(f"{folder}/**/*.h"), *root.glob(f"{folder}/**/*.cc")]:
            unit = str(path.relative_to(root).with_suffix(""))
            included = re.findall(r'^#include "(.*)\.h"', path.read_text(encoding="utf-8"), re.MULTILINE)
            graph.add(unit, *(other for other in included if other != unit and (unit, other) not in ALLOWED))
    try:
        graph.prepare()
    except graphlib.CycleError as error:
        return error.args[1][::-1]
    return []


def check_planted_cycle():
    with tempfile.TemporaryDirectory() as directory:
        root = pathlib.Path(directory)
        (root / "kv").mkdir()
        (root / "kv/a.cc").write_text('#include "kv/a.h"\n#include "kv/b.h"\n')
        assert not find_cycle(root)
        (root / "kv/b.h").write_text('#include "kv/a.h"\n')
        assert set(find_cycle(root)) == {"kv/a", "kv/b"}


if __name__ == "__main__":
    check_planted_cycle()
    sys.exit(" includes ".join(find_cycle(pathlib.Path(sys.argv[1]))) or 0)

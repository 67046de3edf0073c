"""In kv, a namespace is cairn::kv followed by folders of the file's path. Argument: the root of the tree."""

import pathlib
import re
import sys

# The files of these folders, and those of a feature, are never directly in cairn::kv.
OWN_NAMESPACE = {"assembly", "auth", "client", "node", "tls"}


def fits(path, namespace):
    """The last name may also be the first word of the file's, as in kv::errors."""
    names = namespace.split("::")
    folders = iter(["cairn", *path.parts[:-1], path.stem.split("_")[0]])
    own = [path.parts[2]] if path.parts[1] == "feature" else OWN_NAMESPACE.intersection([path.parts[1]])
    required = ["cairn", "kv", *own]
    return names[:len(required)] == required and all(name in folders for name in names)


def misplaced(root):
    for path in [*root.glob("kv/**/*.h"), *root.glob("kv/**/*.cc")]:
        # Earlier ones hold forward declarations.
        for namespace in re.findall(r"^namespace (cairn[\w:]*) \{", path.read_text(encoding="utf-8"), re.MULTILINE)[-1:]:
            if not fits(path.relative_to(root), namespace) and namespace != "cairn::kv::schema":  # Rows, wherever they are.
                yield f"{path.relative_to(root)} is in {namespace}"


if __name__ == "__main__":
    assert fits(pathlib.Path("kv/telemetry/trace/span.h"), "cairn::kv::trace")
    assert not fits(pathlib.Path("kv/config/flags.h"), "cairn::kv::node")
    assert not fits(pathlib.Path("kv/feature/etcd/swap/peers.h"), "cairn::kv")
    sys.exit("\n".join(misplaced(pathlib.Path(sys.argv[1]))) or 0)

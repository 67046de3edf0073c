"""Facts that are read from a source tree, and the routes and RPCs that a member of that tree should serve."""

import fnmatch
import pathlib
import re

# The other packages are those of the peer port and of files.
CLIENT_PACKAGES = ("etcdserverpb", "v3lockpb", "v3electionpb", "grpc.health.v1", "cairn.v1")
VARIABLE = re.compile(r'"((?:ALLOW|AWS|CAIRN|CAIRNCTL|ETCD|ETCDCTL|SSL|XDG)_[A-Z0-9_]*[A-Z0-9])"')
# Only tests set these, and a member that restarts itself.
INTERNAL_VARIABLES = ("CAIRN_TEST_", "CAIRN_SABOTAGE", "CAIRN_LOST_")


def text_below(root: pathlib.Path, *folders: str) -> str:
    return "".join(file.read_text(encoding="utf-8") for folder in folders for file in (root / folder).rglob("*")
                   if file.suffix in (".cc", ".h"))


def variables(root: pathlib.Path, *folders: str) -> set[str]:
    """Those that the sources spell out. A flag's variable follows from the flag's name."""
    return {name for name in VARIABLE.findall(text_below(root, *folders)) if not name.startswith(INTERNAL_VARIABLES)}


def variables_of_cairnd(root: pathlib.Path) -> set[str]:
    return variables(root, "cmd/cairnd", "kv", "raft")


def variable_facts(root: pathlib.Path) -> set[str]:
    return ({f"variable of cairnd {name}" for name in variables_of_cairnd(root)} |
            {f"variable of cairnctl {name}" for name in variables(root, "cmd/cairnctl")})


def gateway_paths(root: pathlib.Path) -> list[str]:
    """The literals that may be routes. Only a running member tells which of them are."""
    rows = sorted(set(re.findall(r'"(watch|[a-z]+/[a-z/-]+)"', text_below(root, "kv"))))
    return [f"/v3/{path}" for path in rows] + ["/v3alpha/kv/range", "/v3beta/kv/range"]


def rpcs(root: pathlib.Path) -> dict[str, str]:
    """The path of each RPC of the client port, and its fact."""
    found = {}
    for file in (root / "proto").rglob("*.proto"):
        text = re.sub(r"//.*", "", file.read_text(encoding="utf-8"))
        (package,) = re.findall(r"^package (\S+);", text, re.MULTILINE)
        if package not in CLIENT_PACKAGES:
            continue
        for service, body in re.findall(r"^service (\w+) \{(.*?)^\}", text, re.MULTILINE | re.DOTALL):
            for name, request, response in re.findall(r"rpc (\w+)\((.*?)\)\s+returns\s+\((.*?)\)", body):
                path = f"/{package}.{service}/{name}"
                found[path] = f"rpc {path} ({request}) returns ({response})"
    return found


def generated_headers(root: pathlib.Path, folder: str) -> list[str]:
    names = []
    for proto in (root / "proto" / folder).glob("*.proto"):
        has_service = re.search(r"^service ", proto.read_text(encoding="utf-8"), re.MULTILINE)
        names += [f"{folder}/{proto.stem}{suffix}" for suffix in (".pb.h", ".grpc.pb.h")[:2 if has_service else 1]]
    return names


def header_facts(root: pathlib.Path) -> set[str]:
    """Follows the install() rules itself, since `cmake --install` needs a build of the release."""
    rules = (root / "cmake/CairnInstall.cmake").read_text(encoding="utf-8")
    installed = []
    for form, sources, target, rest in re.findall(r"^install\((FILES|DIRECTORY) (.+) DESTINATION \$\{headers\}(\S*)([^)]*)\)$",
                                                  rules, re.MULTILINE):
        patterns, excluded = re.findall(r'PATTERN "(\S+)"', rest), set(re.findall(r"PATTERN ([\w.]+) EXCLUDE", rest))
        for source in (root / each for each in sources.split()):
            if form == "FILES":
                names = [source.name] if source.exists() else []
            else:
                names = (generated_headers(root, source.name) if source.parent.name == "generated" else
                         [str(file.relative_to(source.parent)) for file in source.rglob("*")])
                names = [name for name in names if excluded.isdisjoint(name.split("/")) and
                         any(fnmatch.fnmatch(name.split("/")[-1], pattern) for pattern in patterns)]
            installed += [f"{target}/{name}".lstrip("/") for name in names]
    return {f"header {name}" for name in installed}

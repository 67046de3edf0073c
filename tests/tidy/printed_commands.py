"""No message spells out a complete command that changes a cluster, and alerts name theirs. Argument: the root of the tree.

Such a command would act on whichever cluster the reader's shell selects. kv/model/ctl_command.h adds the endpoints.
"""

import pathlib
import re
import sys
from collections.abc import Iterator

NEED_ARGUMENTS = (r"put|del|txn|undo|import|compaction|move-leader|member (add|remove|replace|update|promote)|"
                  r"lease (grant|revoke)|quota (set|remove)|(user|role) (add|delete|passwd|grant-\w+|revoke-\w+)|"
                  r"cluster resize")
NEED_NONE = r"defrag|alarm disarm|auth (enable|disable)|migrate (cutover|abort)"
CHANGES = re.compile(rf"\b(cairnctl|etcdctl) (({NEED_ARGUMENTS}) (?!--help)[^'`]|({NEED_NONE})\b)|\bsystemctl \w+ (cairnd|etcd)")
# The examples of --help belong to no cluster, and CommandContext::Report() adds the endpoints to its table of advice.
EXEMPT = re.compile(r'(\.examples|\.details) =\s*("(\\.|[^"\\])*"\s*)+|std::string AdviceForRejection\(.*?\n}|^\s*//[^\n]*',
                    re.DOTALL | re.MULTILINE)


def problems(root: pathlib.Path) -> Iterator[str]:
    for source in sorted(path for folder in ("cmd/cairnctl", "cmd/cairnd", "kv", "raft") for path in (root / folder).rglob("*")):
        if source.suffix in (".cc", ".h", ".js"):
            text = re.sub(r'"\s*\n\s*"', "", EXEMPT.sub("", source.read_text(encoding="utf-8")))
            yield from (f"{source.relative_to(root)}: names no cluster: {each[0]}" for each in CHANGES.finditer(text))
    for line in (root / "deploy/prometheus-alerts.yml").read_text(encoding="utf-8").splitlines():
        if CHANGES.search(line) or ("cairnctl" in line and "{{ $labels.job }}" not in line):
            yield f"an alert names no cluster: {line.strip()}"


if __name__ == "__main__":
    sys.exit("\n".join(problems(pathlib.Path(sys.argv[1]))) or 0)

"""The manual has what the sources refer to, and its index lists every page. Argument: the root of the tree."""

import pathlib
import re
import sys
from collections.abc import Iterator

from links import anchors, prose

RUNBOOK = pathlib.Path("docs/operating/runbook.md")
SOURCES = ["cmake", "cmd", "deploy", "jepsen", "kv", "proto", "raft", "tests", ".ci"]


def alerts_without_their_section(root: pathlib.Path) -> Iterator[str]:
    """broken_paths_in_sources() checks that the sections exist."""
    rows = re.findall(r"^\| `(Cairn\w+)` \|.*\]\(([^#]*)(#\S+)\) \|$", prose(root / RUNBOOK), re.MULTILINE)
    listed = {alert: f"{RUNBOOK.with_name(page or RUNBOOK.name)}{anchor}" for alert, page, anchor in rows}
    for rule in (root / "deploy/prometheus-alerts.yml").read_text(encoding="utf-8").split("- alert: ")[1:]:
        alert = rule.split()[0]
        if (section := listed.pop(alert, None)) is None:
            yield f"the runbook's table lacks {alert}"
        elif f" runbook: {section}\n" not in rule:
            yield f"{alert} lacks the annotation runbook: {section}"
    yield from (f"the runbook lists {alert}, which has no rule" for alert in listed)


def unlisted_pages(docs: pathlib.Path) -> Iterator[str]:
    """A link to a folder lists all its pages."""
    index = docs / "README.md"
    listed = {index, *(docs / link for link in re.findall(r"\]\(([^)#]+)", prose(index)))}
    for page in sorted(docs.rglob("*.md")):
        if page not in listed and page.parent not in listed:
            yield f"the index lacks {page.relative_to(docs)}"


def broken_paths_in_sources(root: pathlib.Path) -> Iterator[str]:
    for source in [root / "dev", *(path for folder in SOURCES for path in sorted((root / folder).rglob("*")))]:
        if not source.is_file() or source.suffix in (".md", ".pyc"):
            continue
        text = source.read_text(encoding="utf-8", errors="replace")
        for path, anchor in re.findall(r"(docs/[\w/-]+\.md)(?:#([\w-]+))?", text):
            if not (root / path).exists():
                yield f"{source.relative_to(root)}: no such file: {path}"
            elif anchor and anchor not in anchors(root / path):
                yield f"{source.relative_to(root)}: no such heading: {path}#{anchor}"


def problems(root: pathlib.Path) -> Iterator[str]:
    yield from alerts_without_their_section(root)
    yield from unlisted_pages(root / "docs")
    yield from broken_paths_in_sources(root)


if __name__ == "__main__":
    sys.exit("\n".join(problems(pathlib.Path(sys.argv[1]))) or 0)

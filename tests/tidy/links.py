"""Every relative link in a Markdown file leads to a file and a heading that exist. Argument: the root of the tree."""

import os
import pathlib
import re
import sys
import tempfile
from collections.abc import Iterator


def prose(page: pathlib.Path) -> str:
    return re.sub(r"^ *```.*?^ *```", "", page.read_text(encoding="utf-8"), flags=re.DOTALL | re.MULTILINE)


def anchors(page: pathlib.Path) -> set[str]:
    """By GitHub's rule: lower case, no punctuation, hyphens for spaces."""
    headings = re.findall(r"^#+ (.+)$", prose(page), re.MULTILINE)
    return {re.sub(r"[^\w -]", "", heading.lower()).replace(" ", "-") for heading in headings}


def pages(root: pathlib.Path) -> Iterator[pathlib.Path]:
    for directory, folders, files in os.walk(root):
        folders[:] = sorted(name for name in folders if name != "build" and not name.startswith("."))
        yield from (pathlib.Path(directory, name) for name in sorted(files) if name.endswith(".md"))


def broken_links(root: pathlib.Path) -> Iterator[str]:
    for page in pages(root):
        for link in re.findall(r"\]\((?!\w+:)([^)\s]+)\)", re.sub(r"`[^`\n]*`", "", prose(page))):
            path, _, anchor = link.partition("#")
            target = page.parent / path if path else page
            if not target.exists():
                yield f"{page.relative_to(root)}: no such file: {link}"
            elif anchor and target.suffix == ".md" and anchor not in anchors(target):
                yield f"{page.relative_to(root)}: no such heading: {link}"


def check_planted_links() -> None:
    with tempfile.TemporaryDirectory() as directory:
        root = pathlib.Path(directory)
        (root / "a.md").write_text("# It's `here`\n[1](a.md#its-here) [2](b.md) [3](#gone) `[4](code)`\n", encoding="utf-8")
        found = list(broken_links(root))
    assert found == ["a.md: no such file: b.md", "a.md: no such heading: #gone"], found


if __name__ == "__main__":
    check_planted_links()
    sys.exit("\n".join(broken_links(pathlib.Path(sys.argv[1]))) or 0)

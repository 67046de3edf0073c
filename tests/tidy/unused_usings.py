"""No source has a using-declaration that it does not need.

clang-tidy looks for those in the file that it is given alone, and it is given groups (docs/internals/architecture.md).

usage: unused_usings.py ROOT
"""

import pathlib
import re
import sys

FOLDERS = ["raft", "kv", "cmd", "jepsen", "tests"]
USING = re.compile(r"^using (?:\w*::)+(\w+);$", re.MULTILINE)  # Not indented: of a namespace, not of a class.
NO_CODE = re.compile(r'//.*|"(?:\\.|[^"\\\n])*"')


def unused(text):
    code = NO_CODE.sub("", text)
    # A name with something before it (the declaration has `::`) is found without the declaration's help.
    return [name for name in USING.findall(code) if not re.search(rf"(?<!\w)(?<!::)(?<!\.)(?<!->){name}\b", code)]


def main():
    planted = 'using a::Used;\nusing ::a::Named;\nUsed x = a::Named(y.Named(), "Named");  // Named\n'
    assert unused(planted) == ["Named"], unused(planted)
    root = pathlib.Path(sys.argv[1])
    sources = sorted(source for folder in FOLDERS for source in (root / folder).rglob("*.cc"))
    assert sources, f"no sources below {root}"
    found = [f"{source.relative_to(root)}: {name} is not used" for source in sources for name in unused(source.read_text())]
    sys.exit("\n".join(found) or None)


if __name__ == "__main__":
    main()

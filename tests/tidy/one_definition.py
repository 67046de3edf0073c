"""No two types have the same name in the same namespace. Compiler and linker say nothing about that, and give both the destructor of one.

Argument: the root of the sources. It relies on clang-format: namespaces, and what is directly in them, begin their lines.
"""

import collections
import pathlib
import re
import sys

FOLDERS = ("raft", "kv", "jepsen", "cmd", "tests")
NAMESPACE = re.compile(r"namespace ([\w:]*) ?\{$")
DEFINITION = re.compile(r"(?:class|struct|union|enum class|enum) (?:\[\[\w+\]\] )?([\w:]+)(?: final)?(?: :(?![^{]*;$)| \{|$)")


def types_in(path):
    """Full names of those that other files could see."""
    namespaces = []
    for line in path.read_text(encoding="utf-8").splitlines():
        if opened := NAMESPACE.match(line):
            namespaces.append(opened[1])
        elif line.startswith("}  // namespace"):
            namespaces.pop()
        elif (defined := DEFINITION.match(line)) and all(namespaces):
            yield "::".join([*namespaces, defined[1]])


def main():
    root = pathlib.Path(sys.argv[1])
    places = collections.defaultdict(set)
    for path in (path for folder in FOLDERS for path in (root / folder).rglob("*") if path.suffix in (".h", ".cc")):
        for name in types_in(path):
            places[name].add(str(path.relative_to(root)))
    if not places:
        sys.exit(f"no type was found below {root}")
    twice = [f"{name} is defined in {' and in '.join(sorted(files))}" for name, files in places.items() if len(files) > 1]
    sys.exit("\n".join(twice) or 0)


if __name__ == "__main__":
    main()

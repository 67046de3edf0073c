"""Man pages and bash completions, from the programs' --help."""

import pathlib
import re

from system import PackageError
from target import Target

SUMMARIES = {
    "cairnd": "replicated key-value store with the etcd v3 API",
    "cairnctl": "command-line client for cairn and etcd",
    "cairn-bench": "load generator for cairn and etcd",
    "cairn-torture": "fault injection and history checking for cairn and etcd",
}


def help_pages(target: Target, program: pathlib.Path) -> dict[str, str]:
    """By subcommand; "" is the program itself."""
    top = target.run(program, "--help")
    listing = top.split("COMMANDS:")[-1].split("OPTIONS:")[0]
    pattern = r"^\t(\S.*?)  " if program.name == "cairnctl" else r"^  ([a-z][a-z-]*) "
    commands = [] if program.name == "cairnd" else re.findall(pattern, listing, re.MULTILINE)
    if not commands and program.name != "cairnd":
        raise PackageError(f"no commands in the help of {program.name}: has its format changed?")
    return {"": top} | {name: target.run(program, *name.split(), "--help").split("\nGLOBAL OPTIONS:")[0] for name in commands}


def escaped(text: str) -> str:
    special = {"\\": r"\e", "-": r"\-", "'": r"\(aq", "`": r"\(ga", '"': r"\(dq", "~": r"\(ti", "^": r"\(ha"}
    return r"\&" + "".join(special.get(c, c if c.isascii() else rf"\[u{ord(c):04X}]") for c in text)


def roff(text: str) -> list[str]:
    """Two-column rows become tagged paragraphs, and examples keep their line breaks."""
    lines, heading = [], ""
    for line in text.splitlines():
        content = line.strip()
        indent = len(line) - len(line.lstrip())
        if re.fullmatch(r"[A-Z][\w ()-]{0,25}:", line):
            heading = line[:-1].capitalize()
            lines += [] if heading == "Name" else [".PP", f".I {escaped(heading)}:", ".br"]
        elif heading == "Examples":
            lines += [".EX", escaped("    " + re.sub("  +", "   # ", content, count=1)), ".EE"]
        elif not content:
            lines.append(".PP")
        elif heading == "Name":
            lines.append(escaped(content.split(" - ", 1)[-1] + "."))
        elif 0 < indent < 10 and heading != "Description":
            is_verb = not heading and not content.startswith("-")
            if re.match(r"  -\S+ [A-Z]", line) and re.match(r"\S [a-z]\w+ ", line[28:]) and "  " not in content:
                content = f"{line[2:29]} {line[29:]}"  # CLI11's text starts in column 30, here after a single space.
            tag, *meaning = re.split(" +" if is_verb else "  +", content, maxsplit=1)
            lines += [".TP", f".B {escaped(tag)}", *map(escaped, meaning)]
        else:
            lines += [".PP", escaped(content)] if line.startswith("Usage:") else [escaped(content)]
    return lines


def man_page(name: str, pages: dict[str, str], version: str, date: str) -> str:
    lines = [f'.TH {name.upper()} 1 {date} "cairn {version}"', ".nh", ".ad l", ".SH NAME", rf"{name} \- {SUMMARIES[name]}",
             ".SH DESCRIPTION", *roff(pages[""])]
    if len(pages) > 1:
        lines.append(".SH COMMANDS")
    for command in filter(None, pages):
        lines += [f".SS {escaped(f'{name} {command}')}", *roff(pages[command])]
    lines += [".SH SEE ALSO", ",\n".join(f".BR {other} (1)" for other in SUMMARIES if other != name)]
    return "\n".join(lines) + "\n"


def completion(target: Target, program: pathlib.Path, pages: dict[str, str]) -> str:
    if program.name == "cairnctl":
        return target.run(program, "completion", "bash")
    flags = {command: " ".join(re.findall(r"^ {1,8}(?:-\w, *)?(--[\w-]+)", text, re.MULTILINE)) or "--help"
             for command, text in pages.items()}
    verbs = list(filter(None, pages))
    cases = "".join(f"    {verb or '*'}) words='{flags[verb]}' ;;\n" for verb in [*verbs, ""])
    function = "__" + program.name.replace("-", "_")
    return f"""{function}() {{
  local current=${{COMP_WORDS[COMP_CWORD]}} words
  case ${{COMP_WORDS[1]}} in
{cases}  esac
  if [[ $current != -* ]]; then
    words=''
    ((COMP_CWORD > 1)) || words='{" ".join(verbs)}'
  fi
  mapfile -t COMPREPLY < <(compgen -W "$words" -- "$current")
}}
complete -o default -F {function} {program.name}
"""

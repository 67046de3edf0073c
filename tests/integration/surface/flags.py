"""Facts about flags and commands, from --help. For cairnd that is its page, which reference_test.py keeps equal to it.

A default is what --help says, which for some flags is a phrase.
"""

import pathlib
import re

from harness.programs import run


def page_of(root: pathlib.Path, name: str) -> str:
    return (root / "docs/reference" / name).read_text(encoding="utf-8")


def of_cairnd(page: str) -> set[str]:
    facts = set()
    for flag, meaning in re.findall(r"^\| `(--[\w.-]+)[^`]*` \| (.*) \|$", page, re.MULTILINE):
        facts.add(f"cairnd-flag {flag}")
        if default := re.search(r" \(([^()]*)\)$", meaning):
            facts |= {f"cairnd-flag {flag} defaults to {each}" for each in default[1].split("; ")}
        if alias := re.fullmatch(r"older name of (\S+)", meaning):
            facts.add(f"cairnd-flag {flag} is {alias[1]}")
    # An ignored flag may get an effect, so only its name is a fact.
    return facts | {f"cairnd-flag {flag}" for flag in re.findall(r"--[\w.-]+", page.partition("accepted and ignored:")[2])}


def of_cairnctl(cairnctl: str) -> set[str]:
    def options(text: str) -> list[str]:
        listed = re.findall(r'^ +(?:(-\w), )?(--[\w-]+)=("[^"]*"|\S+)', text.partition("OPTIONS:\n")[2], re.MULTILINE)
        return [f"{flag}={default}" for _, flag, default in listed] + [f"{short} is {flag}" for short, flag, _ in listed if short]

    def help_of(command: str) -> str:
        return str(run(cairnctl, *command.split(), "--help", env={}))

    top = help_of("")
    facts = {f"cairnctl-flag {option}" for option in options(top)}
    for command in re.findall(r"^\t(.+?)  ", top.partition("\nCOMMANDS:\n")[2].partition("\nOPTIONS:\n")[0], re.MULTILINE):
        section = help_of(command).partition("\nGLOBAL OPTIONS:")[0]
        facts |= {f"cairnctl-command {command}", *(f"cairnctl-flag {command} {option}" for option in options(section))}
    return facts

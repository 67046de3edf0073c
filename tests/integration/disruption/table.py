"""The results of trials: how they are compared, and how they are printed."""

import collections
import dataclasses

HEADINGS = {"watches": "Watches ended", "leases": "Leases and locks lost", "overlaps": "Overlapping lock holders",
            "requests": "Failed requests", "pause": "Longest pause, s", "elections": "Elections", "warnings": "Warnings",
            "alerts": "Alerts"}
COUNTED = [column for column in HEADINGS if column != "pause"]


@dataclasses.dataclass(frozen=True)
class Result:
    """A counted column has one reason for each occurrence."""
    watches: list = ()
    leases: list = ()
    overlaps: list = ()
    requests: list = ()
    elections: list = ()
    warnings: list = ()
    alerts: list = ()
    pause: float = 0
    unfinished: str = ""  # Why the event could not be taken to its end.

    def cell(self, column):
        return (f"{self.pause:.1f}" if column == "pause" else str(len(getattr(self, column)))) + "+" * bool(self.unfinished)


def violations(row, results):
    """The columns in which cairn misses the rule, and "unfinished". `results` maps each side that ran to its Result."""
    if "cairn" not in results:
        return set()
    cairn = results["cairn"]
    limits = {column: len(getattr(results["etcd"], column)) for column in COUNTED} if "etcd" in results else {}
    if row.quorum:
        limits |= {"watches": 0, "leases": 0}
    limits["overlaps"] = 0
    exceeded = {column for column, limit in limits.items() if len(getattr(cairn, column)) > limit}
    return exceeded | {"unfinished"} if cairn.unfinished else exceeded


def confirm(rows, results, run, runs):
    """The violations that occur in each of `runs` runs. `results` is the first, and `run(names)` makes another."""
    remaining = {name: found for name, each in results.items() if (found := violations(rows[name], each))}
    for _ in range(runs - 1):
        if remaining:
            remaining = {name: found for name, each in run(list(remaining)).items()
                         if (found := remaining[name] & violations(rows[name], each))}
    return remaining


def render(rows, results, markdown):
    lines = [[f"Event ({' / '.join(next(iter(results.values())))})", *HEADINGS.values()]]
    for name, sides in results.items():
        marked = dict.fromkeys(violations(rows[name], sides), "**{}**" if markdown else "! {}")
        cells = [marked.get(column, "{}").format(" / ".join(each.cell(column) for each in sides.values())) for column in HEADINGS]
        if not rows[name].contended:
            cells[list(HEADINGS).index("overlaps")] = "-"
        lines.append([f"`{name}`" if markdown else name, *cells])
    if markdown:
        lines.insert(1, ["---", *["---:"] * len(HEADINGS)])
        return "\n".join(f"| {' | '.join(line)} |" for line in lines)
    first, *widths = (max(map(len, column)) for column in zip(*lines))
    return "\n".join("  ".join([name.ljust(first), *map(str.rjust, cells, widths)]) for name, *cells in lines)


def reasons(results, explained):
    """What lies behind the cells of the sides in `explained`, as a Markdown list."""
    for name, sides in results.items():
        for side, result in sides.items():
            lines = [f"Unfinished: {result.unfinished}"] if result.unfinished else []
            if side in explained:
                lines += [f"{HEADINGS[column]}, {count}: {text}" for column in COUNTED
                          for text, count in collections.Counter(getattr(result, column)).most_common()]
            if lines:
                yield "\n  - ".join([f"- {name}, {side}", *lines])

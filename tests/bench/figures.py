"""What a trial has measured, and its table."""

import dataclasses
import statistics
from collections.abc import Iterable, Iterator, Sequence

MISSING = "not measured"
NO_DIFFERENCE = "no difference shown"


@dataclasses.dataclass
class Figure:
    """One value of one row. A trial may yield a row several times, and the table shows the median."""
    label: str
    value: float
    unit: str = ""  # "s" is shown in the unit that fits, and any other follows the number.
    fell_behind: bool = False  # The server did not keep the load's rate.
    permilles_us: list[float] = dataclasses.field(default_factory=list)  # The latency distribution, for a picture.


@dataclasses.dataclass
class Result:
    """Of one trial. Each server's figures are in the order of the rounds, so equal positions were measured together."""
    figures: dict[str, list[Figure]] = dataclasses.field(default_factory=dict)
    notes: list[str] = dataclasses.field(default_factory=list)  # What makes a figure misleading, such as failed requests.
    failure: str = ""  # Why the trial did not finish.
    disturbance: float = 0  # The largest share of the CPU that others took in a round that counts.
    repeated_rounds: int = 0
    seconds: float = 0

    def labels(self) -> list[str]:
        return list(dict.fromkeys(figure.label for figures in self.figures.values() for figure in figures))

    def row(self, server: str, label: str) -> list[Figure]:
        return [figure for figure in self.figures.get(server, []) if figure.label == label]


def number(value: float) -> str:
    return f"{value:,.{0 if value >= 9.95 or isinstance(value, int) else 1 if value >= 1.5 else 2}f}"


def median_text(figures: Sequence[Figure]) -> str:
    if not figures:
        return "–"
    value, unit = statistics.median(each.value for each in figures), figures[0].unit
    if unit == "s" and value < 1:
        value, unit = (1e3 * value, "ms") if value >= 1e-4 else (1e6 * value, "µs")
    text = f"{number(value)} {unit}".rstrip()
    if unit == "times" and len(figures) > 1:
        return ratio_text([each.value for each in figures])
    return text.removesuffix(" times")


def ratio_text(ratios: Sequence[float]) -> str:
    if len(ratios) < 2:
        return number(ratios[0]) if ratios else "–"
    text = NO_DIFFERENCE if min(ratios) <= 1 <= max(ratios) else number(statistics.median(ratios))
    return f"{text} ({number(min(ratios))}–{number(max(ratios))})"


def kept_up(figures: Sequence[Figure]) -> list[int]:
    """The positions at which the server kept the rate. The latency of an overloaded server depends only on the run's length,
    and would flatter the one that it is compared with."""
    return [index for index, each in enumerate(figures) if not each.fell_behind]


def other_text(figures: Sequence[Figure]) -> str:
    counted = [figures[index] for index in kept_up(figures)]
    return median_text(counted) if counted or not figures else "fell behind"


def ratios(first: Sequence[Figure], other: Sequence[Figure]) -> list[float]:
    return [first[index].value / other[index].value for index in kept_up(other) if index < len(first) and other[index].value]


def cells(result: Result, label: str, servers: Sequence[str]) -> list[str]:
    """Each server's median, and then the first one's ratio to each of the others."""
    first, *others = (result.row(server, label) for server in servers)
    return [label, median_text(first), *map(other_text, others), *(ratio_text(ratios(first, other)) for other in others)]


def header(servers: Sequence[str]) -> list[str]:
    return ["Measure", *servers, *(f"{servers[0]} ÷ {other} (range)" for other in servers[1:])]


def table(result: Result) -> list[list[str]]:
    servers = list(result.figures)
    return [header(servers), *(cells(result, label, servers) for label in result.labels())]


def markdown(rows: Iterable[Sequence[str]], notes: Sequence[str] = ()) -> str:
    first, *rest = rows
    lines = [f"| {' | '.join(row)} |" for row in (first, *rest)]
    return "\n".join(["\n", lines[0], "|---" * len(first) + "|", *lines[1:], *(["", " ".join(notes)] if notes else []), "\n"])


def text(result: Result) -> Iterator[str]:
    rows = table(result) if result.labels() else []
    widths = [max(map(len, column)) for column in zip(*rows, strict=True)]
    for label, *values in rows:
        yield "  ".join([label.ljust(widths[0]), *map(str.rjust, values, widths[1:])])
    yield from result.notes
    if result.failure:
        yield f"FAILED: {result.failure}"

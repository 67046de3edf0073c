"""Draws the latency distributions of a trial as a picture that a document can show."""

import html
import math
import statistics

from figures import Result

PARTS = [(0, "0 %"), (0.5, "50 %"), (0.9, "90 %"), (0.99, "99 %"), (0.999, "99.9 %")]
WIDTH, HEIGHT, LEFT, TOP, BOTTOM = 430, 300, 62, 52, 262
STYLE = """text { font: 13px system-ui, sans-serif; fill: #333 } .title { font-weight: 600 } .grid { stroke: #ccc }
path { fill: none; stroke-width: 2.5 } .run-0 { stroke: #0a7d55 } .run-1 { stroke: #b3410e; stroke-dasharray: 7 3 }
.run-2 { stroke: #3a6fd8; stroke-dasharray: 2 3 } .run-3 { stroke: #888; stroke-dasharray: 9 3 2 3 }
@media (prefers-color-scheme: dark) { text { fill: #ddd } .grid { stroke: #444 } .run-0 { stroke: #3ecf9a } .run-1 { stroke: #ff9560 } }"""


def nines(part):
    return -math.log10(1 - part)


def curve_of(figures):
    """Each quantile's median over the rounds, as in the table."""
    rounds = zip(*(figure.permilles_us for figure in figures))
    return [(statistics.median(micros), permille / 1000) for permille, micros in enumerate(rounds, 1)
            if permille < 1000 and (permille % 10 == 0 or permille == 1 or permille > 950)]


def panel(result, label, left):
    """One load: how many of its requests were answered within which time."""
    curves = [curve_of(result.row(server, label)) for server in result.figures]
    times = [micros for curve in curves for micros, _ in curve if micros > 0]
    low, high = math.log10(min(times)), math.log10(max(times))

    def x(micros):
        return left + LEFT + (math.log10(max(micros, 10**low)) - low) / (high - low) * (WIDTH - LEFT - 16)

    def y(part):
        return BOTTOM - nines(part) / nines(PARTS[-1][0]) * (BOTTOM - TOP)

    yield f'<text class="title" x="{left + LEFT}" y="16">{label.partition(":")[0]}</text>'
    for part, name in PARTS:
        yield f'<line class="grid" x1="{left + LEFT}" x2="{left + WIDTH - 16}" y1="{y(part):.1f}" y2="{y(part):.1f}"/>'
        yield f'<text x="{left + LEFT - 6}" y="{y(part) + 4:.1f}" text-anchor="end">{name}</text>'
    for micros in (factor * 10**power for power in range(2, 7) for factor in (1, 2, 5)):
        if low <= math.log10(micros) <= high:
            yield f'<line class="grid" x1="{x(micros):.1f}" x2="{x(micros):.1f}" y1="{TOP}" y2="{BOTTOM}"/>'
            yield f'<text x="{x(micros):.1f}" y="{BOTTOM + 18}" text-anchor="middle">{micros / 1000:g} ms</text>'
    for place, (server, curve) in enumerate(zip(result.figures, curves)):
        points = "L".join(f"{x(micros):.1f} {y(part):.1f}" for micros, part in curve)
        at = left + LEFT + place * (WIDTH - LEFT) // len(curves)
        yield f'<path class="run-{place % 4}" d="M{points}"/><path class="run-{place % 4}" d="M{at} 33h24"/>'
        yield f'<text x="{at + 30}" y="37">{html.escape(server)}</text>'


def draw(result: Result) -> str:
    """Returns an SVG with a panel for each row that has distributions."""
    labels = dict.fromkeys(each.label for figures in result.figures.values() for each in figures if each.permilles_us)
    return "\n".join([
        f'<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 {WIDTH * len(labels)} {HEIGHT}" role="img">',
        "<title>Share of requests answered within a time; a curve further to the left is the faster one</title>",
        f"<style>{STYLE}</style>",
        *(line for number, label in enumerate(labels) for line in panel(result, label, WIDTH * number)), "</svg>\n"])

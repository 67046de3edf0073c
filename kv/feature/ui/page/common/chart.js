// Scales, axes, lines and cursors for all charts. A `box` is a plot area in pixels: {left, right, top, bottom}.

/** @typedef {{left: number, right: number, top: number, bottom: number}} Box */

// Maps `value` linearly from one interval to another.
/** @type {(value: number, source: number[], target: number[]) => number} */
const rescale = (value, [from, to], [start, end]) => start + ((value - from) / (to - from)) * (end - start);
/** @param {number} value @param {number} low @param {number} high */
const clamp = (value, low, high) => Math.min(Math.max(value, low), high);

// Rounds up to one of `factors` times a power of ten. The last factor must be 10.
/** @param {number} value @param {number[]} factors */
function roundUp(value, factors) {
  const power = 10 ** Math.floor(Math.log10(value));
  return power * (factors.find((factor) => factor * power >= value) ?? 10);
}

/** @param {string} style @param {Box} box @param {number} y */
const horizontalLine = (style, {left, right}, y) => make("line", {class: style, x1: left, x2: right, y1: y, y2: y});
/** @param {string} style @param {{top: number, bottom: number}} box @param {number} x */
const verticalLine = (style, {top, bottom}, x) => make("line", {class: style, x1: x, x2: x, y1: top, y2: bottom});

// A tick is a grid line and its label.
/** @param {Box} box @param {number} y @param {string} label */
const yTick = (box, y, label) => [horizontalLine("grid", box, y), make("text", {x: box.left - 6, y: y + 4, "text-anchor": "end"}, label)];
/** @param {Box} box @param {number} x @param {string} label */
const xTick = ({right, top, bottom}, x, label) => [verticalLine("grid", {top, bottom: bottom + 4}, x),
  make("text", {x, y: bottom + 18, "text-anchor": x > right - 20 ? "end" : "middle"}, label)];

// Joins [x, y] points. A null leaves a gap; with round caps, an isolated point is a dot.
/** @param {string} style @param {(number[] | null)[]} points */
function lineSeries(style, points) {
  /** @param {number[]} point @param {number[] | null} joined */
  const segment = ([x, y], joined) => `${joined ? "L" : "M"}${x.toFixed(1)} ${y.toFixed(1)}${joined ? "" : "h0.1"}`;
  return make("path", {class: style, d: points.map((point, i) => (point ? segment(point, points[i - 1]) : "")).join("")});
}

/** @param {string} id @param {Box} box @param {number} height */
const clipArea = (id, {left, right}, height) =>
  make("defs", {}, make("clipPath", {id}, make("rect", {x: left, y: 0, width: right - left, height})));

// A focusable plot, and a readout of the values at its cursor.
class Chart {
  /** @param {string} label */
  constructor(label, readoutStyle = "readout short") {
    this.readout = make("p", {class: readoutStyle, "aria-live": "polite"});
    this.plot = make("div", {class: "plot", tabindex: 0, role: "group", "aria-label": label});
  }

  // Calls the subclass's point() with the value under the pointer, or with null when the pointer leaves.
  /** @this {Chart & {point(value: number | null): void}} @param {(event: PointerEvent) => number} valueAt */
  trackPointer(valueAt) {
    this.plot.onpointermove = this.plot.onpointerdown = (event) => this.point(valueAt(event));
    this.plot.onpointerleave = () => this.point(null);
  }

  // Shows a dragged range, using the subclass's `selection` rectangle and x(). No arguments: hides it.
  /** @this {{selection: Element, x(value?: number): number}} @param {number} [from] @param {number} [to] */
  mark(from, to) {
    this.selection.setAttribute("x", String(from === undefined ? 0 : this.x(from)));
    this.selection.setAttribute("width", String(from === undefined ? 0 : this.x(to) - this.x(from)));
  }
}

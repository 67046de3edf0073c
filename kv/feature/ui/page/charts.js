// One line per member, over the intervals that the members recorded.

/** @typedef {{title: string, format(value: number): string, of(interval: Interval): number | null}} Measure */

const CHART = {width: 360, height: 150, left: 52, right: 356, top: 8, bottom: 128, seconds: 120};
/** @param {number | undefined} seconds @param {Int64 | number | undefined} events */
const meanMicros = (seconds, events) => number(events) ? 1e6 * number(seconds) / number(events) : null;
/** @param {Interval} interval */
const requestRate = (interval) => number(interval.requests) / interval.seconds;
/** @type {Measure[]} */
const MEASURES = [
  {title: "Requests per second", format: count, of: requestRate},
  {title: "Mean request latency", format: duration, of: (each) => meanMicros(each.request_seconds, each.requests)},
  {title: "Mean log write, with fsync", format: duration, of: (each) => meanMicros(each.log_write_seconds, each.log_writes)},
];

/** @type {number | null} */
let pointedAge = null;  // Seconds before now; null unless the pointer is over a chart.

/** @param {number} age */
const xOfAge = (age) => rescale(age, [0, CHART.seconds], [CHART.right, CHART.left]);
/** @param {number} largest */
const axisMaximum = (largest) => roundUp(Math.max(largest, 1), [2, 4, 6, 8, 10]);

/** @param {{name: string, style: string, points: {age: number, value: number | null}[]}} series @param {Measure["format"]} format */
function legendEntry({name, style, points}, format) {
  const value = points.findLast(({age}) => age >= (pointedAge ?? 0))?.value ?? null;
  return make("span", {}, make("svg", {viewBox: "0 0 18 12"}, make("path", {class: style, d: "M1,6h16"})),
    `${name} `, make("b", {}, value === null ? "–" : format(value)));
}

/** @param {Measure} measure @param {MemberReport[]} members */
function chart(measure, members) {
  const series = members.map((report, i) => ({
    name: nameOf(report),
    style: `curve series-${i % 5}`,
    points: (report.details?.intervals ?? []).map((each) => ({age: number(each.age_seconds), value: measure.of(each)})),
  }));
  const maximum = axisMaximum(Math.max(0, ...series.flatMap(({points}) => points.map(({value}) => value ?? 0))));
  /** @param {number} value */
  const y = (value) => rescale(value, [0, maximum], [CHART.bottom, CHART.top]);
  const plot = make("svg", {viewBox: `0 0 ${CHART.width} ${CHART.height}`, role: "img", "aria-label": measure.title});
  for (const value of [0, maximum / 2, maximum]) plot.append(...yTick(CHART, y(value), measure.format(value)));
  for (const [age, label, anchor] of /** @type {const} */ ([[120, "2 min ago", "start"], [60, "1 min ago", "middle"], [0, "now", "end"]])) {
    plot.append(make("text", {x: xOfAge(age), y: CHART.bottom + 16, "text-anchor": anchor}, label));
  }
  plot.append(...series.map(({style, points}) =>
    lineSeries(style, points.map(({age, value}) => (value === null ? null : [xOfAge(age), y(value)])))));
  if (pointedAge !== null) plot.append(verticalLine("cursor", CHART, xOfAge(pointedAge)));
  return make("figure", {}, make("h3", {}, measure.title), plot,
    make("div", {class: "legend"}, ...series.map((each) => legendEntry(each, measure.format))));
}

/** @param {MemberReport[]} members */
function showCharts(members) {
  const charts = byId("charts");
  update(charts, MEASURES.map((measure) => chart(measure, members)));
  charts.onpointermove = charts.onpointerleave = (event) => {
    const box = /** @type {Element} */ (event.target).closest("figure > svg")?.getBoundingClientRect();
    const x = box ? (event.clientX - box.left) * CHART.width / box.width : -1;
    pointedAge = x >= CHART.left && x <= CHART.right ? rescale(x, [CHART.right, CHART.left], [0, CHART.seconds]) : null;
    showCharts(members);
  };
}

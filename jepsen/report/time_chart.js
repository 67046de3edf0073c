// Operations per second and latency over time, with what went on beneath: one lane for each kind of fault, shaded through the charts.
//
// levels: the same run in slices of several widths, finest first: {slice, ok, fail, unknown, p50, p99, max}, an element a slice,
// times in microseconds, null where nothing ended. faults: {fault, node, start, end, detail, gap}, the last for how long no write was
// acknowledged, null if none ever was again; marks: {name, time}, moments to point out. Both may be empty.
// leaders: {node, term, start, end}; output: {time, text}, the lines of the user's command. Each gets a lane if it is given.

const LEADER_LANE = "leader";
const COMMAND_LANE = "the command";  // As its check is named.
const OUTCOMES = [["ok", "ok"], ["fail", "failed"], ["unknown", "unknown"]];
const CURVES = [["p50", "p50"], ["p99", "p99"], ["max", "slowest"]];

// Of 1, 2 and 5 times a power of ten, the smallest step that keeps `most` of them below `range`.
const niceStep = (range, most) => roundUp((range / Math.max(1, most)) * 0.999, [1, 2, 5, 10]);

// The same for time, which is read in minutes and hours where it is long.
function niceTimeStep(range, most) {
  const minutes = [1, 2, 5, 10, 15, 30, 60, 120, 180, 360, 720, 1440].map((value) => value * 60e6);
  const step = niceStep(range, most);
  return step < 50e6 ? step : minutes.find((value) => value >= (range / Math.max(1, most)) * 0.999) ?? step;
}

function unionOf(faults) {
  const union = [];
  for (const {start, end} of faults) {  // Sorted by start.
    const last = union.at(-1);
    if (last && start <= last.end) last.end = Math.max(last.end, end);
    else union.push({start, end});
  }
  return union;
}

class TimeChart extends Chart {
  constructor(container, heading, {levels, faults, marks, last, leaders = [], output}) {
    super("Charts of operations per second, latency and faults. Arrow keys read values, plus and minus zoom, 0 shows all.", "readout");
    this.levels = levels;
    this.faults = faults;
    this.marks = marks;
    this.shades = unionOf(faults);
    this.leaders = leaders;
    this.output = output ?? [];
    this.rows = [...new Set([...(leaders.length ? [LEADER_LANE] : []), ...faults.map((fault) => fault.fault).sort(),
      ...(output ? [COMMAND_LANE] : []), ...marks.map((mark) => mark.name)])];
    this.span = new Span(0, last, levels[0].slice * 8);
    this.at = null;  // The cursor: a time, or null.

    container.append(make("div", {class: "tools"}, heading, ...zoomButtons(this.span)), this.plot, this.readout);

    const valueAt = (clientX) => this.timeAt(clientX - this.plot.getBoundingClientRect().left);
    redrawWith(this.plot, this.span, () => this.draw());
    zoomByKeys(this.plot, this.span, {step: (direction) => this.step(direction), cursor: () => this.at ?? undefined});
    zoomByPointer(this.plot, this.span, {valueAt, mark: (from, to) => this.mark(from, to)});
    this.trackPointer((event) => valueAt(event.clientX));
  }

  // --- where things are ---

  get level() {
    const pixels = (level) => (level.slice / this.span.length) * (this.right - this.left);
    return this.levels.find((level) => pixels(level) >= 2) ?? this.levels.at(-1);
  }

  x(time) { return rescale(time, [this.span.from, this.span.to], [this.left, this.right]); }
  timeAt(x) { return clamp(rescale(x, [this.left, this.right], [this.span.from, this.span.to]), this.span.from, this.span.to); }

  // Indices of the slices in view, one more on each side so that lines leave the picture.
  visible(level) {
    const first = Math.max(0, Math.floor(this.span.from / level.slice) - 1);
    return {first, end: Math.min(level.ok.length, Math.ceil(this.span.to / level.slice) + 1)};
  }

  // --- drawing ---

  draw() {
    const width = this.plot.clientWidth;
    const narrow = width < 600;
    this.left = narrow ? 52 : Math.min(160, Math.max(96, ...this.rows.map((name) => name.length * 6.8 + 14)));
    this.right = width - 8;
    const laneHeight = narrow ? 32 : 20;
    const rates = {top: 24, bottom: narrow ? 150 : 190};
    const latencies = {top: rates.bottom + 38, bottom: rates.bottom + (narrow ? 160 : 200)};
    const lanes = {top: latencies.bottom + 14, bottom: latencies.bottom + 14 + this.rows.length * laneHeight};
    const bottom = lanes.bottom + 22;

    this.svg = make("svg", {viewBox: `0 0 ${width} ${bottom}`, "aria-hidden": "true"},
      clipArea("in-view", this, bottom),
      this.timeAxis(rates.top, lanes.bottom),
      this.rates(rates), this.latencies(latencies), ...[rates, latencies].map((panel) => this.shading(panel)),
      this.lanes(lanes, laneHeight, narrow), this.drawMarks(rates.top, lanes, laneHeight, narrow));
    this.selection = make("rect", {class: "selection", y: rates.top, height: lanes.bottom - rates.top, width: 0});
    this.cursor = make("line", {class: "cursor", y1: rates.top, y2: lanes.bottom, visibility: "hidden"});
    this.svg.append(this.selection, this.cursor);
    this.plot.replaceChildren(this.svg);
    this.point(this.at);
  }

  shading({top, bottom}) {
    return make("g", {"clip-path": "url(#in-view)"}, ...this.shades.filter((shade) => this.inView(shade)).map((shade) =>
      make("rect", {class: "shade", x: this.x(shade.start), y: top, height: bottom - top, width: this.widthOf(shade, 1)})));
  }

  inView({start, end}) { return end >= this.span.from && start <= this.span.to; }
  widthOf({start, end}, least) { return Math.max(least, this.x(end) - this.x(start)); }

  timeAxis(top, bottom) {
    const step = niceTimeStep(this.span.length, (this.right - this.left) / 90);
    const axis = make("g");
    for (let time = Math.ceil(this.span.from / step) * step; time <= this.span.to; time += step) {
      axis.append(...xTick({right: this.right, top, bottom}, this.x(time), clock(time, Math.min(step, 1e6), this.span.to >= 120e6)));
    }
    return axis;
  }

  // The panel's name and, after it, what its colours and lines are.
  title(top, name, legend) {
    const LETTER_WIDTH = 6.8;
    let x = this.left + name.length * 7.9 + 14;
    const panel = make("g", {}, make("text", {class: "title", x: this.left, y: top - 9}, name));
    for (const {word, sample} of legend) {
      panel.append(make("g", {transform: `translate(${x} ${top - 9})`}, sample, make("text", {x: 20}, word)));
      x += 20 + word.length * LETTER_WIDTH + 12;
    }
    return panel;
  }

  rates({top, bottom}) {
    const level = this.level;
    const {first, end} = this.visible(level);
    const perSecond = 1e6 / level.slice;
    const stacked = (i, names) => names.reduce((sum, name) => sum + level[name][i] * perSecond, 0);
    let highest = 1;
    for (let i = first; i < end; ++i) highest = Math.max(highest, stacked(i, OUTCOMES.map(([name]) => name)));
    const step = niceStep(highest, (bottom - top) / 34);
    const scale = (bottom - top) / (Math.ceil(highest / step) * step);

    const panel = this.title(top, this.right < 560 ? "Per second" : "Operations per second", OUTCOMES.map(([name, word]) =>
      ({word, sample: make("rect", {class: `area-${name}`, y: -9, width: 12, height: 10, rx: 2})})));
    for (let value = 0; value * scale <= bottom - top + 0.5; value += step) {
      panel.append(...yTick(this, bottom - value * scale, short(value)));
    }
    const areas = make("g", {"clip-path": "url(#in-view)"});
    OUTCOMES.forEach(([name], place) => {
      const below = OUTCOMES.slice(0, place).map(([other]) => other);
      let path = "";
      for (let i = first; i < end; ++i) {
        if (level[name][i] === 0) continue;
        const from = bottom - stacked(i, below) * scale;
        const height = Math.max(1, level[name][i] * perSecond * scale);  // One in a thousand is to be seen, too.
        path += `M${this.x(i * level.slice).toFixed(1)} ${from.toFixed(1)}v${-height.toFixed(1)}H${this.x((i + 1) * level.slice).toFixed(1)}v${height.toFixed(1)}Z`;
      }
      areas.append(make("path", {class: `area-${name}`, d: path}));
    });
    panel.append(areas);
    return panel;
  }

  latencies({top, bottom}) {
    const level = this.level;
    const {first, end} = this.visible(level);
    const values = [];
    for (let i = first; i < end; ++i) if (level.p50[i] !== null) values.push(level.p50[i], level.max[i]);
    const low = Math.floor(Math.log10(Math.max(1, values.reduce((a, b) => Math.min(a, b), 1e3))));
    const high = Math.max(low + 1, Math.ceil(Math.log10(values.reduce((a, b) => Math.max(a, b), 1e4))));
    const y = (micros) => rescale(Math.log10(Math.max(micros, 10 ** low)), [low, high], [bottom, top]);

    const panel = this.title(top, this.right < 560 ? "Latency" : "Latency of successful requests", CURVES.map(([name, word]) =>
      ({word, sample: make("path", {class: `curve ${name}`, d: "M0 -4H16"})})));
    for (let power = low; power <= high; ++power) panel.append(...yTick(this, y(10 ** power), duration(10 ** power)));
    const curves = make("g", {"clip-path": "url(#in-view)"});
    for (const name of ["max", "p99", "p50"]) {
      curves.append(lineSeries(`curve ${name}`, level[name].slice(first, end).map((micros, i) =>
        (micros === null ? null : [this.x((first + i + 0.5) * level.slice), y(micros)]))));
    }
    panel.append(curves);
    return panel;
  }

  // Where the 16 pixels of a row begin; on narrow screens its name stands above it instead of beside it.
  topOfRow(name, {top}, height, narrow) { return top + this.rows.indexOf(name) * height + (narrow ? 15 : 1); }

  lanes(place, height, narrow) {
    this.bars = [];
    const lanes = make("g");
    for (const name of this.rows) {
      const y = this.topOfRow(name, place, height, narrow);
      const where = narrow ? {x: this.left, y: y - 3} : {x: this.left - 8, y: y + 12, "text-anchor": "end"};
      lanes.append(make("rect", {class: "lane", x: this.left, y, width: this.right - this.left, height: 16}),
        make("text", where, narrow ? name : fitted(name, 21)));
    }
    const bars = make("g", {"clip-path": "url(#in-view)"});
    const draw = (row, style, span) => {
      const y = this.topOfRow(row, place, height, narrow);
      const width = this.widthOf(span, 2.5);
      const bar = make("rect", {class: style, x: this.x(span.start), y, width, height: 16, rx: Math.min(3, width / 2)});
      bars.append(bar);
      if (span.node !== null && width > 12) {
        bars.append(make("text", {class: "fault-name", x: this.x(span.start) + width / 2, y: y + 12, "text-anchor": "middle"}, span.node));
      }
      return bar;
    };
    for (const fault of this.faults.filter((each) => this.inView(each))) this.bars.push({fault, bar: draw(fault.fault, "fault", fault)});
    for (const leader of this.leaders.filter((each) => this.inView(each))) draw(LEADER_LANE, "leader", leader);
    for (const {time} of this.output) {
      const span = {start: time, end: time, node: null};
      if (this.inView(span)) draw(COMMAND_LANE, "printed", span);
    }
    lanes.append(bars);
    return lanes;
  }

  drawMarks(top, place, height, narrow) {
    const marks = make("g", {"clip-path": "url(#in-view)"});
    for (const {name, time} of this.marks) {
      const x = this.x(time);
      const y = this.topOfRow(name, place, height, narrow) + 8;
      marks.append(verticalLine("mark-line", {top, bottom: y}, x),
        make("circle", {class: "mark", cx: x, cy: y, r: 8}),
        make("text", {class: "mark-sign", x, y: y + 4, "text-anchor": "middle"}, "✕"));
    }
    return marks;
  }

  // --- reading values ---

  step(direction) {
    const {slice} = this.level;
    const at = this.at ?? (direction > 0 ? this.span.from - slice / 2 : this.span.to + slice / 2);
    this.at = Math.min(Math.max((Math.floor(at / slice) + direction + 0.5) * slice, slice / 2), this.span.last);
    if (this.at < this.span.from || this.at > this.span.to) this.span.reveal(this.at);
    else this.point(this.at);
  }

  point(time) {
    this.at = time;
    const active = time === null ? [] : this.bars.filter(({fault}) => this.touches(fault, time));
    for (const {bar} of this.bars) bar.classList.remove("lit");
    for (const {bar} of active) bar.classList.add("lit");
    if (time === null) {
      this.cursor.setAttribute("visibility", "hidden");
      this.readout.replaceChildren("Point at a moment to read it; drag to zoom in. With the keyboard: arrows, + and −, 0 for the whole run.");
      return;
    }
    this.cursor.setAttribute("visibility", "visible");
    this.cursor.setAttribute("x1", this.x(time));
    this.cursor.setAttribute("x2", this.x(time));
    this.readout.replaceChildren(...this.words(time, active.map(({fault}) => fault)));
  }

  // A fault that is over in a moment can be pointed at, too.
  touches({start, end}, time) {
    const near = (3 / (this.right - this.left)) * this.span.length;
    return start - near <= time && time <= end + near;
  }

  words(time, faults) {
    const level = this.level;
    const i = Math.min(Math.floor(time / level.slice), level.ok.length - 1);
    const perSecond = (name) => count((level[name][i] * 1e6) / level.slice);
    const latency = level.p50[i] === null ? "nothing succeeded"
      : `p50 ${duration(level.p50[i])}, p99 ${duration(level.p99[i])}, slowest ${duration(level.max[i])}`;
    const gap = (fault) => (fault.gap === null ? ", no write after it" : `, longest gap between writes ${duration(fault.gap)}`);
    const named = faults.slice(0, 6).map((fault) => nameOfFault(fault) + gap(fault)).join("; ") + (faults.length > 6 ? ` and ${faults.length - 6} more` : "");
    const led = this.leaders.filter((each) => this.touches(each, time)).map(({node, term}) => `; node ${node} leads in term ${term}`);
    const printed = this.output.findLast((line) => this.touches({start: line.time, end: line.time}, time));
    return [make("b", {}, clock(i * level.slice, level.slice)),
      ` ${perSecond("ok")} ok, ${perSecond("fail")} failed, ${perSecond("unknown")} unknown a second; ${latency}`, ...led,
      ...(faults.length ? [make("br"), make("b", {}, "during "), named] : []),
      ...(printed ? [make("br"), make("b", {}, "printed "), printed.text] : [])];
  }
}

function nameOfFault({fault, node, detail}) {
  return `${fault}${node === null ? "" : ` of node ${node}`}${detail ? ` (${detail})` : ""}`;
}

function fitted(text, letters) {
  if (text.length <= letters) return text;
  return letters < 3 ? "" : `${text.slice(0, Math.floor(letters) - 1)}…`;
}

// 12000 is 12k on an axis.
function short(value) {
  return value >= 1e6 ? `${+(value / 1e6).toFixed(2)}M` : value >= 1e4 ? `${+(value / 1e3).toFixed(1)}k` : count(value);
}

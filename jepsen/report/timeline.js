// The smallest history that is still wrong: a lane for each process, a bar for each operation, and the ones that clash numbered and
// joined. What matters is what was over before something else began, not for how long: so by default starts and ends are as far
// apart as the labels between them need, and the true times are a button away.
//
// operations: {process, start, end, outcome, label, words}, by start, times in microseconds; blame: indices of the clashing ones.
// faults as in TimeChart.

const BAR = 26;  // The height of an operation's.
const FAULT_ROW = 21;
const LETTER = 7.3;      // The width of one, of the monospaced labels.
const SMALLEST_GAP = 16;  // Between two moments, in pixels when nothing is zoomed.
const SIGN_OF = {ok: "", fail: "✕ ", unknown: "? "};

class Timeline extends Chart {
  constructor(container, {operations, blame, faults}) {
    super(`Timeline of ${operations.length} operations. Arrow keys go from one to the next, plus and minus zoom, 0 shows all.`);
    this.clipName = `lanes-${Timeline.made = (Timeline.made ?? 0) + 1}`;
    this.operations = operations;
    this.blame = blame;
    this.moments = [...new Set(operations.flatMap((each) => [each.start, this.endOf(each) ?? each.start]))].sort((a, b) => a - b);
    this.first = this.moments[0];
    this.last = this.moments.at(-1);
    this.faults = faults.filter(({start, end}) => start <= this.last && end >= this.first);
    this.faultRows = inRows(this.faults).slice(0, 4);
    this.lanes = this.orderOfLanes();
    this.chosen = null;
    this.trueTimes = false;
    this.arrange();
    this.span = new Span(0, this.length, 40);

    container.append(make("div", {class: "tools"}, this.legend(), this.scaleButton(), ...zoomButtons(this.span)), this.plot, this.readout);

    const valueAt = (clientX) => this.placeAt(clientX - this.plot.getBoundingClientRect().left);
    redrawWith(this.plot, this.span, () => this.draw());
    zoomByKeys(this.plot, this.span, {step: (direction) => this.step(direction), cursor: () => this.middleOfChosen()});
    zoomByPointer(this.plot, this.span, {valueAt, mark: (from, to) => this.mark(from, to)});
  }

  // When it can no longer take effect; null is never.
  endOf(operation) { return operation.outcome === "unknown" ? null : operation.end; }

  // Those that clash on top, next to each other; then by who began first.
  orderOfLanes() {
    const clashing = this.blame.map((i) => this.operations[i].process);
    return [...new Set([...clashing, ...this.operations.map(({process}) => process)])];
  }

  // Gives each moment a place on the axis: the least that leaves room for the label of everything that ends there.
  arrange() {
    const room = (i) => (SIGN_OF[this.operations[i].outcome] + this.operations[i].label).length * LETTER + (this.blame.includes(i) ? 34 : 14);
    const ending = new Map(this.moments.map((moment) => [moment, []]));
    this.operations.forEach((operation, i) => ending.get(this.endOf(operation))?.push(i));
    const placeOf = new Map();
    let place = 0;
    for (const moment of this.moments) {
      for (const i of ending.get(moment)) place = Math.max(place, placeOf.get(this.operations[i].start) + Math.min(room(i), 260));
      placeOf.set(moment, place);
      place += SMALLEST_GAP;
    }
    // What never ends needs room behind its start, too.
    this.length = place + SMALLEST_GAP;
    this.operations.forEach((operation, i) => {
      if (this.endOf(operation) === null) this.length = Math.max(this.length, placeOf.get(operation.start) + Math.min(room(i), 260));
    });
    this.places = this.moments.map((moment) => placeOf.get(moment));
    if (this.trueTimes) this.places = this.moments.map((moment) => ((moment - this.first) / Math.max(1, this.last - this.first)) * place);
  }

  legend() {
    const sample = (outcome) => make("svg", {viewBox: "0 0 18 12", "aria-hidden": "true"},
      make("g", {class: `op ${outcome}`}, make("rect", {class: "body", x: 0.5, y: 0.5, width: 17, height: 11, rx: 2})));
    const words = {ok: "completed", fail: "✕ rejected: had no effect", unknown: "? unknown: may take effect at any time after its start"};
    return make("div", {class: "legend"}, ...Object.entries(words)
      .filter(([outcome]) => this.operations.some((operation) => operation.outcome === outcome))
      .map(([outcome, word]) => make("span", {}, sample(outcome), word)));
  }

  scaleButton() {
    const button = make("button", {type: "button", "aria-pressed": "false", title: "Space the operations by the clock"}, "True times");
    button.addEventListener("click", () => {
      this.trueTimes = !this.trueTimes;
      button.setAttribute("aria-pressed", String(this.trueTimes));
      this.arrange();
      this.frame();
    });
    return button;
  }

  // --- where things are ---

  placeOf(time) {
    if (time === null || time > this.last) return this.length;
    const after = this.moments.findIndex((moment) => moment >= time);
    if (after === 0) return time < this.first ? -SMALLEST_GAP : this.places[0];
    const part = (time - this.moments[after - 1]) / (this.moments[after] - this.moments[after - 1]);
    return this.places[after - 1] + part * (this.places[after] - this.places[after - 1]);
  }

  x(place) { return this.left + ((place - this.span.from) / this.span.length) * (this.right - this.left); }
  placeAt(x) { return this.span.from + ((x - this.left) / (this.right - this.left)) * this.span.length; }
  top(operation) { return this.above + this.lanes.indexOf(operation.process) * this.lane + this.lane - BAR - 10; }

  // Shows as much as can be read, around those that clash.
  frame() {
    this.framed = true;
    const room = this.right - this.left;
    if (this.length <= room * 1.1 || !this.blame.length) return this.span.reset();
    const places = this.blame.flatMap((i) => [this.operations[i].start, this.endOf(this.operations[i])]).map((time) => this.placeOf(time));
    const from = Math.min(...places);
    const to = Math.min(Math.max(...places), from + room);
    return this.span.show((from + to - room) / 2, (from + to + room) / 2);
  }

  // --- drawing ---

  draw() {
    const width = this.plot.clientWidth;
    this.narrow = width < 600;
    this.left = this.narrow ? 0 : 84;
    this.right = width;
    this.lane = this.narrow ? 50 : 40;  // On narrow screens the name of the process stands above its bars.
    if (!this.framed) return this.frame();  // That draws.
    this.above = 14 + this.faultRows.length * FAULT_ROW;
    const bottom = this.above + this.lanes.length * this.lane;
    const svg = make("svg", {viewBox: `0 0 ${width} ${bottom + 24}`, "aria-hidden": "true"},
      clipArea(this.clipName, this, bottom + 24), this.axis(bottom), this.faultBars(bottom));
    this.drawn = this.operations.map((operation, i) => this.bar(operation, i));
    this.selection = make("rect", {class: "selection", y: 0, height: bottom, width: 0});
    const order = [...this.drawn.keys()].sort((a, b) => this.blame.includes(a) - this.blame.includes(b));
    svg.append(make("g", {"clip-path": `url(#${this.clipName})`}, ...order.map((i) => this.drawn[i]), ...this.relations()),
      this.names(), this.selection);
    this.plot.replaceChildren(svg);
    return this.choose(this.chosen);
  }

  axis(bottom) {
    const axis = make("g");
    let free = this.left;
    this.moments.forEach((moment, i) => {
      const x = this.x(this.places[i]);
      if (x < this.left - 1 || x > this.right) return;
      axis.append(verticalLine("grid", {top: this.above - 4, bottom}, x));
      const label = moment === this.first ? clock(moment, 1e3) : `+${duration(moment - this.first)}`;
      if (x < free || x + label.length * 7 > this.right) return;
      axis.append(make("text", {x, y: bottom + 16}, label));
      free = x + label.length * 7 + 10;
    });
    return axis;
  }

  // On top, what was being done to the cluster meanwhile, with a shade below it. Faults at the same time have rows of their own.
  faultBars(bottom) {
    const rect = ({start, end}, attributes) => {
      const from = this.x(this.placeOf(start));
      return make("rect", {x: from, width: Math.max(3, this.x(this.placeOf(end)) - from), ...attributes});
    };
    const group = make("g", {"clip-path": `url(#${this.clipName})`},
      ...unionOf(this.faults).map((shade) => rect(shade, {class: "shade", y: 8, height: bottom - 8})));
    this.faultRows.forEach((row, i) => row.forEach((fault) => {
      const y = 6 + i * FAULT_ROW;
      const bar = rect(fault, {class: "fault", y, height: FAULT_ROW - 3, rx: 3});
      const from = Math.max(Number(bar.getAttribute("x")), this.left);
      const to = Math.min(Number(bar.getAttribute("x")) + Number(bar.getAttribute("width")), this.right);
      group.append(bar, make("text", {class: "fault-name", x: from + 7, y: y + 13}, fitted(nameOfFault(fault), (to - from - 12) / 6.6)));
    }));
    return group;
  }

  names() {
    const text = (y, name) => make("text", {class: this.narrow ? "over" : null, x: this.narrow ? 3 : 0, y}, name);
    return make("g", {}, ...(this.faults.length && !this.narrow ? [text(19, "faults")] : []),
      ...this.lanes.map((process, row) => text(this.above + row * this.lane + (this.narrow ? 11 : 21), `process ${process}`)));
  }

  bar(operation, i) {
    const from = this.x(this.placeOf(operation.start));
    const to = Math.max(from + 3, this.x(this.placeOf(this.endOf(operation))));
    const y = this.top(operation);
    const number = this.blame.indexOf(i) + 1;
    const group = make("g", {class: `op ${operation.outcome}${number ? " blamed" : ""}`},
      make("title", {}, operation.words),
      make("rect", {class: "body", x: from, y, width: to - from, height: BAR, rx: 4}));
    if (operation.outcome === "unknown") {  // Open on the right.
      group.append(make("path", {class: "edge", d: `M${to} ${y}H${from}V${y + BAR}H${to}`}));
    }
    // What is partly out of view keeps its label in view.
    let textFrom = Math.max(from, this.left) + 7;
    if (number) {
      group.append(make("circle", {class: "mark", cx: textFrom + 5, cy: y + BAR / 2, r: 8.5}),
        make("text", {class: "digit", x: textFrom + 5, y: y + BAR / 2 + 4, "text-anchor": "middle"}, String(number)));
      textFrom += 20;
    }
    group.append(make("text", {x: textFrom, y: y + BAR / 2 + 4.5}, fitted(SIGN_OF[operation.outcome] + operation.label, (to - textFrom - 3) / LETTER)));
    group.addEventListener("click", () => this.choose(i));
    return group;
  }

  // "This was over before that began": what makes two operations clash.
  relations() {
    const lines = [];
    for (let i = 1; i < this.blame.length; ++i) {
      const before = this.operations[this.blame[i - 1]];
      const after = this.operations[this.blame[i]];
      const end = this.endOf(before);
      if (end === null || end > after.start) continue;
      const from = {x: this.x(this.placeOf(end)), y: this.top(before) + BAR / 2};
      const to = {x: this.x(this.placeOf(after.start)) - 3, y: this.top(after) + BAR / 2};
      const bend = Math.max(14, (to.x - from.x) / 2);
      lines.push(make("path", {class: "order", d: `M${from.x} ${from.y}C${from.x + bend} ${from.y} ${to.x - bend} ${to.y} ${to.x - 6} ${to.y}`}),
        make("path", {class: "order-head", d: `M${to.x} ${to.y}l-9 -5v10z`}),
        make("text", {class: "order-text", x: (from.x + to.x) / 2 + 12, y: (from.y + to.y) / 2 + 2}, `${duration(after.start - end)} later`));
    }
    return lines;
  }

  // --- choosing ---

  middleOfChosen() {
    if (this.chosen === null) return undefined;
    const {start} = this.operations[this.chosen];
    return (this.placeOf(start) + this.placeOf(this.endOf(this.operations[this.chosen]))) / 2;
  }

  step(direction) {
    const next = this.chosen === null ? (direction > 0 ? 0 : this.operations.length - 1) : this.chosen + direction;
    if (next < 0 || next >= this.operations.length) return;
    this.chosen = next;
    this.span.reveal(this.placeOf(this.operations[next].start));
    this.choose(next);
  }

  choose(i) {
    this.chosen = i;
    this.drawn.forEach((bar, index) => bar.classList.toggle("chosen", index === i));
    this.readout.replaceChildren(i === null
      ? "Choose an operation to read all of it; drag to zoom in. With the keyboard: arrows, + and −, 0 for all."
      : this.operations[i].words);
  }
}

// Sorted by start; in each row, each ends before the next begins.
function inRows(faults) {
  const rows = [];
  for (const fault of faults) {
    const row = rows.find((each) => each.at(-1).end < fault.start);
    if (row) row.push(fault);
    else rows.push([fault]);
  }
  return rows;
}

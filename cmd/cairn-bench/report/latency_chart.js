// How many of the requests were answered within which time.
//
// curve: [[micros, part], ...], parts from 0 on, rising. The upward axis gives each further nine the same room, since
// it is the last of a thousand requests that people wait for.

const NINES = [[0, "0 %"], [0.5, "50 %"], [0.9, "90 %"], [0.99, "99 %"], [0.999, "99.9 %"], [0.9999, "99.99 %"]];

const nines = (part) => -Math.log10(1 - part);

class LatencyChart extends Chart {
  constructor(container, curve) {
    super("Share of requests completed within a time. Arrow keys up and down read values.");
    this.curve = curve;
    this.height = null;  // The cursor: a place on the upward axis, or null.
    container.append(this.plot, this.readout);
    this.trackPointer((event) => this.heightAt(event.clientY));
    this.plot.addEventListener("keydown", (event) => this.step(event));
    new ResizeObserver(() => this.draw()).observe(this.plot);
    this.draw();
  }

  // --- where things are ---

  get top() { return Math.max(1, nines(this.curve.at(-1)[1])); }

  x(micros) { return rescale(Math.log10(Math.max(micros, 1)), [this.low, this.high], [this.left, this.right]); }

  y(height) { return rescale(height, [0, this.top], [this.bottom, 10]); }

  heightAt(clientY) {
    const y = clientY - this.plot.getBoundingClientRect().top;
    return clamp(rescale(y, [this.bottom, 10], [0, this.top]), 0, this.top);
  }

  // --- drawing ---

  draw() {
    const width = this.plot.clientWidth;
    if (width === 0 || this.curve.length < 2) return;
    this.left = 62;
    this.right = width - 14;
    this.bottom = width < 600 ? 210 : 270;
    const times = [this.curve[0][0], this.curve.at(-1)[0]].map((micros) => Math.log10(Math.max(micros, 1)));
    this.low = Math.floor(Math.min(...times) * 4) / 4;
    this.high = Math.max(this.low + 0.5, Math.ceil(Math.max(...times) * 4) / 4);

    this.cursor = make("g");
    this.plot.replaceChildren(make("svg", {viewBox: `0 0 ${width} ${this.bottom + 24}`, "aria-hidden": "true"},
      this.grid(), this.line(), this.cursor));
    this.point(this.height);
  }

  grid() {
    const grid = make("g");
    for (const [part, name] of NINES) {
      if (nines(part) > this.top + 0.01) continue;
      grid.append(...yTick(this, this.y(nines(part)), name));
    }
    // On a wide screen 1, 2 and 5 of each power of ten have a label; on a narrow one or over many powers, only 1.
    const factors = (this.right - this.left) / (this.high - this.low) > 200 ? [1, 2, 5] : [1];
    for (let power = Math.floor(this.low); power <= this.high; ++power) {
      for (const factor of factors) {
        const x = this.x(factor * 10 ** power);
        if (x < this.left - 0.5 || x > this.right + 0.5) continue;
        grid.append(...xTick({right: this.right, top: 10, bottom: this.bottom}, x, duration(factor * 10 ** power)));
      }
    }
    return grid;
  }

  line() {
    return lineSeries("run", this.curve.map(([micros, part]) => [this.x(micros), this.y(nines(part))]));
  }

  // --- reading values ---

  step(event) {
    const direction = {ArrowUp: 1, ArrowDown: -1}[event.key];
    if (!direction) return;
    event.preventDefault();
    const heights = NINES.map(([part]) => nines(part)).filter((height) => height <= this.top + 0.01);
    const ordered = direction > 0 ? heights : heights.reverse();
    const from = this.height ?? (direction > 0 ? -1 : this.top + 1);
    this.point(ordered.find((height) => (height - from) * direction > 0.001) ?? from);
  }

  point(height) {
    this.height = height;
    this.cursor?.replaceChildren();
    if (height === null) {
      this.readout.replaceChildren("Point at a height to read the latency at that percentile.");
      return;
    }
    const part = 1 - 10 ** -height;
    const y = this.y(height);
    this.cursor?.append(horizontalLine("cursor", this, y));
    const [micros] = this.curve.find(([, reached]) => reached >= part - 1e-9) ?? this.curve.at(-1);
    this.cursor?.append(make("circle", {class: "run-mark", cx: this.x(micros), cy: y, r: 4}));
    const digits = Math.max(0, Math.ceil(height) - 1);
    this.readout.replaceChildren(make("b", {}, `${(part * 100).toFixed(digits)} % `), `within ${duration(micros)}`);
  }
}

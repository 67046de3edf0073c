// Elements, and figures as people read them. Text only ever becomes a text node, so whatever a key or an error contains, it stays text.

const SVG = "http://www.w3.org/2000/svg";
const SVG_NAMES = new Set(["svg", "g", "rect", "path", "line", "text", "circle", "defs", "clipPath", "pattern", "title"]);

/** @typedef {Record<string, string | number | false | null | undefined>} Attributes */
/** @typedef {Node | string | null | undefined} Child */

// make("td", {class: "number"}, "17", ...): attributes that are null or false are left out.
/** @param {string} name @param {Attributes | null} attributes @param {Child[]} children */
function make(name, attributes, ...children) {
  const element = SVG_NAMES.has(name) ? document.createElementNS(SVG, name) : document.createElement(name);
  for (const [key, value] of Object.entries(attributes ?? {})) {
    if (value !== null && value !== undefined && value !== false) element.setAttribute(key, String(value));
  }
  element.append(...children.filter((child) => child !== null && child !== undefined));
  return element;
}

const wholeNumber = new Intl.NumberFormat("en-US", {maximumFractionDigits: 0});

// Three digits say enough: 4.21 ms, 42.1 ms, 421 ms.
/** @param {number} value */
function threeDigits(value) {
  const text = value.toFixed(value < 9.995 ? 2 : value < 99.95 ? 1 : 0);
  return text.includes(".") ? text.replace(/\.?0+$/, "") : text;
}

/** @param {number} value */
function count(value) {
  return wholeNumber.format(value);
}

// Times arrive as microseconds; null is "never".
/** @param {number | null} micros */
function duration(micros) {
  if (micros === null) return "never";
  if (micros < 1) return "0";
  if (micros < 999.5) return `${threeDigits(micros)} µs`;
  if (micros < 999.5e3) return `${threeDigits(micros / 1e3)} ms`;
  if (micros < 120e6) return `${threeDigits(micros / 1e6)} s`;
  return clock(micros);
}

// A moment of the run, as exact as `step`: 31.4 s, or 12:07.3 and 3:12:07 where the run takes minutes.
/** @param {number} micros */
function clock(micros, step = 1e5, inMinutes = micros >= 120e6) {
  const seconds = micros / 1e6;
  const digits = Math.max(0, Math.min(6, Math.ceil(-Math.log10(step / 1e6) - 1e-9)));
  if (!inMinutes) return `${seconds.toFixed(digits)} s`;
  /** @param {number} value @param {number} places */
  const pad = (value, places) => value.toFixed(places).padStart(places ? places + 3 : 2, "0");
  const rest = pad(seconds % 60, digits);
  const minutes = Math.floor(seconds / 60);
  return minutes < 60 ? `${minutes}:${rest}` : `${Math.floor(minutes / 60)}:${pad(minutes % 60, 0)}:${rest}`;
}

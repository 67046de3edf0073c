// Shows a value, and the difference between two.

const VALUE_BYTES_SHOWN = 65536;
const JSON_DEPTH_MAX = 64;  // Indentation grows with the square of the depth.
const DIFF_EDITS_MAX = 1000;  // The search needs memory for the square of this.
const DIFF_CONTEXT_LINES = 3;
const DIFF_LINES_SHOWN = 2000;

// Splits valid JSON. An empty object or array is one token, and so is a string that was cut off.
const JSON_TOKEN = /"[^"\\]*(?:\\.[^"\\]*)*(?:"|\\?$)|\{\s*\}|\[\s*\]|\s+|[\w.+-]+|./g;

/**
 * Null unless `value` is a JSON object or array. Only white space changes: JSON.stringify() would round large numbers,
 * reorder numeric names and drop repeated ones.
 * @param {Bytes} value @returns {Bytes | null}
 */
function indentJson(value) {
  if (!/^\s*[[{]/.test(value)) return null;
  try {
    JSON.parse(value);
  } catch {
    return null;
  }
  let [text, depth] = ["", 0];
  for (const [token] of value.matchAll(JSON_TOKEN)) {
    if (token === "{" || token === "[") text += `${token}\n${"  ".repeat(++depth)}`;
    else if (token === "}" || token === "]") text += `\n${"  ".repeat(--depth)}${token}`;
    else if (token === ",") text += `,\n${"  ".repeat(depth)}`;
    else if (token === ":") text += ": ";
    else text += token.startsWith('"') ? token : token.replace(/\s/g, "");
    if (depth > JSON_DEPTH_MAX) return null;
  }
  return text;
}

/** @param {Bytes} value */
const textBlock = (value) => make("pre", {class: "bytes value"}, displayBytes(value, {limit: VALUE_BYTES_SHOWN, multiline: true}));

/** @param {Bytes} json A result of indentJson(). */
function jsonBlock(json) {
  const block = make("pre", {class: "bytes value"});
  let end = VALUE_BYTES_SHOWN;
  while ((json.charCodeAt(end) & 0xc0) === 0x80) end--;  // The cut must not split a character.
  for (const {0: token, index} of json.slice(0, end).matchAll(JSON_TOKEN)) {
    const quoted = json[index + token.length] === ":" ? "json-name" : "json-string";
    if (token.startsWith('"')) block.append(make("span", {class: quoted}, displayBytes(token, {limit: end, multiline: true})));
    else block.append(/\w/.test(token) ? make("span", {class: "json-literal"}, token) : token);
  }
  if (json.length > end) block.append(omittedBytes(json.length - end));
  return block;
}

/** @typedef {{sign: "-" | "+" | " ", text: Bytes}} DiffLine */
/** @typedef {{x: number, y: number, sign?: "-" | "+", parent?: EditPath}} EditPath An edit, then equal lines up to before[x] and after[y]. */

/**
 * Myers' greedy search: for each number of edits, the path that gets furthest on each diagonal x - y.
 * @param {Bytes[]} before @param {Bytes[]} after @returns {EditPath | undefined}
 */
function shortestEditPath(before, after) {
  /** @type {Map<number, EditPath>} */
  const furthest = new Map();
  for (let edits = 0; edits <= DIFF_EDITS_MAX; edits++) {
    for (let diagonal = -edits; diagonal <= edits; diagonal += 2) {
      const [left, above] = [furthest.get(diagonal - 1), furthest.get(diagonal + 1)];
      /** @type {EditPath} */
      let path = {x: 0, y: 0};
      if (above && (!left || left.x < above.x)) path = {x: above.x, y: above.y + 1, sign: "+", parent: above};
      else if (left) path = {x: left.x + 1, y: left.y, sign: "-", parent: left};
      for (; path.x < before.length && before[path.x] === after[path.y]; path.x++) path.y++;
      if (path.x === before.length && path.y === after.length) return path;
      furthest.set(diagonal, path);
    }
  }
  return undefined;
}

/**
 * Above DIFF_EDITS_MAX changed lines, all lines count as replaced.
 * @param {Bytes[]} before @param {Bytes[]} after @returns {DiffLine[]}
 */
function diffLines(before, after) {
  /** @param {DiffLine["sign"]} sign @param {Bytes[]} lines */
  const marked = (sign, lines) => lines.map((text) => ({sign, text}));
  const runs = [];
  for (let path = shortestEditPath(before, after); path; path = path.parent) {
    const {x = 0, y = 0} = path.parent ?? {};
    runs.push(marked(" ", before.slice(path.sign === "-" ? x + 1 : x, path.x)));
    if (path.sign) runs.push(marked(path.sign, [path.sign === "-" ? before[x] : after[y]]));
  }
  return runs.length ? runs.reverse().flat() : [...marked("-", before), ...marked("+", after)];
}

/**
 * Compares JSON indented and Kubernetes' objects decoded, unless that would hide the only difference.
 * @param {Bytes} before @param {Bytes} after @param {{raw: boolean}} options
 */
function diffBlock(before, after, {raw}) {
  if (before === after) return note("The values are the same.");
  const decoded = [before, after].map((value) => raw ? value : indentJson(value) ?? decodeKubernetes(value) ?? value);
  const [old, current] = (decoded[0] === decoded[1] ? [before, after] : decoded).map((value) => value ? value.split("\n") : []);
  const lines = diffLines(old, current);
  /** @param {number} i */
  const nearChange = (i) => lines.slice(Math.max(0, i - DIFF_CONTEXT_LINES), i + DIFF_CONTEXT_LINES + 1).some(({sign}) => sign !== " ");
  const block = make("div", {class: "bytes value diff"});
  let i = 0;
  for (let rows = 0, bytes = 0; i < lines.length && rows < DIFF_LINES_SHOWN && bytes < 2 * VALUE_BYTES_SHOWN; rows++) {
    const first = i;
    while (i < lines.length && !nearChange(i)) i++;
    if (i - first > 1) {
      block.append(make("div", {class: "skipped"}, countOf(i - first, "unchanged line")));
      continue;
    }
    const {sign, text} = lines[first];
    const limit = sign === " " ? KEY_BYTES_SHOWN : VALUE_BYTES_SHOWN;
    block.append(make({"-": "del", "+": "ins", " ": "div"}[sign], {}, displayBytes(text, {limit, multiline: true})));
    bytes += Math.min(text.length, limit);
    i = first + 1;
  }
  if (i < lines.length) block.append(make("div", {class: "escape"}, `… ${countOf(lines.length - i, "more line")}`));
  return block;
}

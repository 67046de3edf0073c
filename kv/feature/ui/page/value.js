// Shows a value, and the difference between two.

const VALUE_BYTES_SHOWN = 65536;
const JSON_DEPTH_MAX = 64;  // Indentation grows with the square of the depth.
const DIFF_EDITS_MAX = 1000;  // The search needs memory for the square of this.
const DIFF_WORD_EDITS_MAX = 32;  // Within a line.
const DIFF_CONTEXT_LINES = 3;
const DIFF_CONTEXT_BYTES = 60;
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

/** @typedef {{sign: "-" | "+" | " ", text: Bytes, partner?: Bytes}} DiffLine */
/** @typedef {{x: number, y: number, sign?: "-" | "+", parent?: EditPath}} EditPath An edit, then equal lines up to before[x] and after[y]. */

/**
 * Myers' greedy search: for each number of edits, the path that gets furthest on each diagonal x - y.
 * @param {Bytes[]} before @param {Bytes[]} after @param {number} limit @returns {EditPath | undefined}
 */
function shortestEditPath(before, after, limit) {
  /** @type {Map<number, EditPath>} */
  const furthest = new Map();
  for (let edits = 0; edits <= limit; edits++) {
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

/** @type {(sign: DiffLine["sign"], lines: Bytes[]) => DiffLine[]} */
const marked = (sign, lines) => lines.map((text) => ({sign, text}));

/**
 * Null above `limit` changed lines. It also compares words.
 * @param {Bytes[]} before @param {Bytes[]} after @returns {DiffLine[] | null}
 */
function diffLines(before, after, limit = DIFF_EDITS_MAX) {
  const runs = [];
  for (let path = shortestEditPath(before, after, limit); path; path = path.parent) {
    const {x = 0, y = 0} = path.parent ?? {};
    runs.push(marked(" ", before.slice(path.sign === "-" ? x + 1 : x, path.x)));
    if (path.sign) runs.push(marked(path.sign, [path.sign === "-" ? before[x] : after[y]]));
  }
  return runs.length ? runs.reverse().flat() : null;
}

/**
 * Makes partners of the removed and the added lines between two unchanged ones, in their order.
 * @param {DiffLine[]} lines
 */
function pairChangedLines(lines) {
  /** @type {DiffLine[]} All have the same sign. */
  let single = [];
  for (const line of lines) {
    if (line.sign === " ") single = [];
    else if (!single.length || single[0].sign === line.sign) single.push(line);
    else [line.partner, single[0].partner, single] = [single[0].text, line.text, single.slice(1, DIFF_LINES_SHOWN)];
  }
}

/** @param {Bytes} text @param {number} at @returns {number} The start of the UTF-8 character at that offset. */
function characterStart(text, at) {
  let start = at;
  while (start > 0 && at - start < 3 && (text.charCodeAt(start) & 0xc0) === 0x80) start--;
  return start;
}

/**
 * The unchanged and the changed parts of `text`, in turn.
 * @param {Bytes} text @param {Bytes} partner @returns {Bytes[]}
 */
function changedParts(text, partner) {
  const shorter = Math.min(text.length, partner.length);
  let [start, tail] = [0, 0];
  while (start < shorter && text[start] === partner[start]) start++;
  start = characterStart(text, start);
  while (start + tail < shorter && text.at(-1 - tail) === partner.at(-1 - tail)) tail++;
  while (tail > 0 && (text.charCodeAt(text.length - tail) & 0xc0) === 0x80) tail--;
  const [own, other] = [text, partner].map((each) => each.slice(start, each.length - tail).match(/[\w\x80-\xff]+|[^]/g) ?? []);
  const parts = [text.slice(0, start)];
  const words = diffLines(own, other, DIFF_WORD_EDITS_MAX)?.filter(({sign}) => sign !== "+") ?? marked("-", own);
  for (const {sign, text: word} of [...words, {sign: " ", text: text.slice(text.length - tail)}]) {
    if ((sign === " ") === (parts.length % 2 === 1)) parts[parts.length - 1] += word;
    else parts.push(word);
  }
  return parts;
}

/**
 * Marks what differs from `partner`, and shortens the rest, so that a long line cannot hide its change.
 * @param {Bytes} text @param {Bytes} partner
 */
function markedLine(text, partner) {
  const parts = changedParts(text, partner);
  const options = {limit: Math.ceil(VALUE_BYTES_SHOWN / parts.length), multiline: true};
  return parts.flatMap((part, i) => {
    if (i % 2) return [make("mark", {}, displayBytes(part, options))];
    if (part.length <= 3 * DIFF_CONTEXT_BYTES) return [displayBytes(part, options)];
    const [from, to] = [DIFF_CONTEXT_BYTES, part.length - DIFF_CONTEXT_BYTES].map((at) => characterStart(part, at));
    const skipped = make("span", {class: "escape"}, ` … ${countOf(to - from, "unchanged byte")} … `);
    return [displayBytes(part.slice(0, from), options), skipped, displayBytes(part.slice(to), options)];
  });
}

/**
 * Compares JSON indented and Kubernetes' objects decoded, unless that would hide the only difference.
 * @param {Bytes} before @param {Bytes} after @param {{raw: boolean}} options
 */
function diffBlock(before, after, {raw}) {
  if (before === after) return note("The values are the same.");
  const decoded = [before, after].map((value) => raw ? value : indentJson(value) ?? decodeKubernetes(value) ?? value);
  const [old, current] = (decoded[0] === decoded[1] ? [before, after] : decoded).map((value) => value ? value.split("\n") : []);
  const shortest = diffLines(old, current);
  const lines = shortest ?? [...marked("-", old), ...marked("+", current)];
  if (shortest) pairChangedLines(lines);
  /** @param {number} i */
  const nearChange = (i) => lines.slice(Math.max(0, i - DIFF_CONTEXT_LINES), i + DIFF_CONTEXT_LINES + 1).some(({sign}) => sign !== " ");
  const block = make("div", {class: "bytes value diff"});
  if (!shortest) {
    block.append(make("div", {class: "skipped"}, `The comparison gave up after ${count(DIFF_EDITS_MAX)} changed lines. ` +
      "All lines are shown as removed and added, also those that are the same."));
  }
  let i = 0;
  for (let rows = 0, bytes = 0; i < lines.length && rows < DIFF_LINES_SHOWN && bytes < 2 * VALUE_BYTES_SHOWN; rows++) {
    const first = i;
    while (i < lines.length && !nearChange(i)) i++;
    if (i - first > 1) {
      block.append(make("div", {class: "skipped"}, countOf(i - first, "unchanged line")));
      continue;
    }
    const {sign, text, partner} = lines[first];
    const limit = sign === " " ? KEY_BYTES_SHOWN : VALUE_BYTES_SHOWN;
    const content = partner === undefined ? [displayBytes(text, {limit, multiline: true})] : markedLine(text, partner);
    const row = block.appendChild(make({"-": "del", "+": "ins", " ": "div"}[sign], {}, ...content));
    bytes += row.textContent?.length ?? 0;
    i = first + 1;
  }
  if (i < lines.length) block.append(make("div", {class: "escape"}, `… ${countOf(lines.length - i, "more line")}`));
  return block;
}

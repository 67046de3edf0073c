// Keys and values as text, and ranges of keys.

/** @typedef {string} Bytes One character for each byte, as atob() returns them. Such strings sort as keys do. */
/** @typedef {{start: Bytes, end: Bytes}} KeyRange Excludes `end`, which may be AFTER_ALL_KEYS. */

const KEY_BYTES_SHOWN = 512;
const AFTER_ALL_KEYS = "\u0100";

/** @param {Bytes} bytes */
const byteArray = (bytes) => Uint8Array.from(bytes, (byte) => byte.charCodeAt(0));
/** @param {string} text @returns {Bytes} */
const encodeUtf8 = (text) => Array.from(new TextEncoder().encode(text), (byte) => String.fromCharCode(byte)).join("");
/** @param {string} character */
const hexDigits = (character) => number(character.codePointAt(0)).toString(16).padStart(2, "0");
/** @param {string} escape Ends in two hexadecimal digits. */
const escapedByte = (escape) => String.fromCharCode(parseInt(escape.slice(-2), 16));
/** @param {string} text */
const escapeAll = (text) => Array.from(text, hexDigits).map((hex) => hex.length === 2 ? `\\x${hex}` : `\\u{${hex}}`).join("");

/**
 * Null unless `bytes` is UTF-8. If it is `truncated`, it may end within a character.
 * @param {Bytes} bytes
 */
function decodeUtf8(bytes, {truncated = false} = {}) {
  if (/^[ -~]*$/.test(bytes)) return bytes;
  try {
    return new TextDecoder("utf-8", {fatal: true, ignoreBOM: true}).decode(byteArray(bytes), {stream: truncated});
  } catch {
    return null;
  }
}

/** @param {number} amount */
const omittedBytes = (amount) => make("span", {class: "escape"}, `… ${countOf(amount, "more byte")}`);

/**
 * UTF-8 text, or else its bytes. Invisible characters become escapes, in another colour than the same text typed.
 * @param {Bytes} bytes
 */
function displayBytes(bytes, {limit = KEY_BYTES_SHOWN, multiline = false} = {}) {
  const shown = bytes.slice(0, limit);
  const text = decodeUtf8(shown, {truncated: bytes.length > limit});
  const invisible = multiline ? /((?![\n\t])[\p{Cc}\p{Cf}\p{Zl}\p{Zp}])/u : /([\p{Cc}\p{Cf}\p{Zl}\p{Zp}]|^ | $)/u;
  const nodes = new DocumentFragment();
  (text?.split(invisible) ?? shown.split(/([^ -~]+)/)).forEach((part, i) => {
    if (part) nodes.append(i % 2 ? make("span", {class: "escape"}, escapeAll(part)) : part);
  });
  if (bytes.length > limit) nodes.append(omittedBytes(bytes.length - limit));
  return nodes;
}

/** @param {Base64 | undefined} field */
const displayField = (field) => displayBytes(atob(field ?? ""));
/** @param {Bytes} bytes */
const bytesLabel = (bytes) => make("span", {class: "bytes"}, displayBytes(bytes));

// In a search field, \xNN stands for a byte that cannot be typed, and \x5c for a backslash. Other backslashes are literal.
const TYPED_ESCAPE = /\\x(?:[0189a-f][0-9a-f]|7f|5c)/g;

/** @param {string} text @returns {Bytes} */
const fromTyped = (text) => encodeUtf8(text).replace(TYPED_ESCAPE, escapedByte);

/** @param {Bytes} bytes */
function toTyped(bytes) {
  const quoted = bytes.replace(TYPED_ESCAPE, (literal) => `\\x5c${literal.slice(1)}`);
  return decodeUtf8(quoted)?.replace(/[\p{Cc}\p{Cf}]/gu, (character) => escapeAll(encodeUtf8(character))) ??
    quoted.replace(/[^ -~]/g, escapeAll);
}

/** @param {Bytes} prefix @returns {KeyRange} */
function prefixRange(prefix) {
  let last = prefix.length - 1;
  while (prefix[last] === "\xff") last--;
  const end = last < 0 ? AFTER_ALL_KEYS : prefix.slice(0, last) + String.fromCharCode(prefix.charCodeAt(last) + 1);
  return {start: prefix || "\0", end};
}

/**
 * The parts of `ranges` within `bounds`.
 * @param {KeyRange[]} ranges @param {KeyRange} bounds @returns {KeyRange[]}
 */
function clipRanges(ranges, bounds) {
  return ranges.map(({start, end}) => ({start: start > bounds.start ? start : bounds.start, end: end < bounds.end ? end : bounds.end}))
    .filter(({start, end}) => start < end);
}

/**
 * The fields of a request. A permission for a single key does not cover a request with a range_end.
 * @param {KeyRange} range
 */
function rangeFields({start, end}) {
  return end === `${start}\0` ? {key: btoa(start)} : {key: btoa(start), range_end: btoa(end === AFTER_ALL_KEYS ? "\0" : end)};
}

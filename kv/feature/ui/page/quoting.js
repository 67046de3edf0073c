// Escapes bytes as cmd/cairnctl/output/go_text.cc does, so that the page and `cairnctl get --pretty` show the same text.

// A UTF-8 character of several bytes (RFC 3629, section 4), or else one byte that is not printable ASCII.
const BEYOND_PRINTABLE_ASCII = new RegExp([
  /[\xc2-\xdf][\x80-\xbf]/,
  /(?:\xe0[\xa0-\xbf]|[\xe1-\xec\xee\xef][\x80-\xbf]|\xed[\x80-\x9f])[\x80-\xbf]/,
  /(?:\xf0[\x90-\xbf]|[\xf1-\xf3][\x80-\xbf]|\xf4[\x80-\x8f])[\x80-\xbf]{2}/,
  /[^ -~]/,
].map(({source}) => source).join("|"), "g");

// Control codes, line separators and bidirectional controls.
const CONTROL_CHARACTER = /[\p{Cc}\u2028-\u202e\u2066-\u2069]/u;
// Also format characters, unusual spaces, private use, and the last two code points of each plane.
const UNPRINTABLE_CHARACTER = new RegExp([
  /[\p{Cc}\xa0\xad\u1680\u180e\u2000-\u200f\u2028-\u202f\u205f-\u206f\u3000\ue000-\uf8ff\ufeff\ufff0-\ufffb\u{e0000}-\u{10ffff}]/u,
  /(?![\ufdd0-\ufdef])\p{Noncharacter_Code_Point}/u,
].map(({source}) => source).join("|"), "u");

/**
 * @param {Bytes} character A match of BEYOND_PRINTABLE_ASCII.
 * @param {RegExp} escaped The characters of several bytes that are escaped. Single bytes always are.
 */
function escapeCharacter(character, escaped) {
  const first = character.charCodeAt(0);
  if (character.length === 1) return first >= 7 && first <= 13 ? `\\${"abtnvfr"[first - 7]}` : `\\x${hexDigits(character)}`;
  let point = first & (0x7f >> character.length);
  for (let i = 1; i < character.length; i++) point = (point << 6) | (character.charCodeAt(i) & 0x3f);
  if (!escaped.test(String.fromCodePoint(point))) return character;
  return point < 0x10000 ? `\\u${point.toString(16).padStart(4, "0")}` : `\\U${point.toString(16).padStart(8, "0")}`;
}

/** @param {Bytes} bytes @returns {Bytes} UTF-8 on one line. */
const escapeControls = (bytes) => bytes.replace(BEYOND_PRINTABLE_ASCII, (character) => escapeCharacter(character, CONTROL_CHARACTER));

/** @param {Bytes} bytes @returns {Bytes} A string literal of Go, in UTF-8. */
const quoteBytes = (bytes) =>
  `"${bytes.replace(/["\\]/g, "\\$&").replace(BEYOND_PRINTABLE_ASCII, (character) => escapeCharacter(character, UNPRINTABLE_CHARACTER))}"`;

/**
 * Whether `bytes` is UTF-8 without control characters.
 * @param {Bytes} bytes
 */
function isPrintableText(bytes) {
  for (const [character] of bytes.matchAll(BEYOND_PRINTABLE_ASCII)) {
    if (escapeCharacter(character, CONTROL_CHARACTER) !== character) return false;
  }
  return true;
}

// Reads protobuf's wire format without a schema.

/** @typedef {{number: number, type: number, content: Bytes}} WireField `content` excludes the tag and the length; a group has none. */

const WIRE_TYPE = {varint: 0, fixed64: 1, bytes: 2, groupStart: 3, groupEnd: 4, fixed32: 5};
const VARINT_BYTES_MAX = 10;

/**
 * The position after the varint at `start`, or Infinity if it is truncated or too long.
 * @param {Bytes} bytes @param {number} start
 */
function varintEnd(bytes, start) {
  for (let i = start; i < Math.min(bytes.length, start + VARINT_BYTES_MAX); i++) {
    if (bytes.charCodeAt(i) < 0x80) return i + 1;
  }
  return Infinity;
}

/**
 * A tag or a length. Higher bits than 32 are dropped, as the C++ library does.
 * @param {Bytes} varint
 */
function varintUint32(varint) {
  let value = 0;
  for (let i = varint.length - 1; i >= 0; i--) value = (value << 7) | (varint.charCodeAt(i) & 0x7f);
  return value >>> 0;
}

/** @param {Bytes} varint */
function varintInt64(varint) {
  let value = 0n;
  for (let i = varint.length - 1; i >= 0; i--) value = (value << 7n) | BigInt(varint.charCodeAt(i) & 0x7f);
  return BigInt.asIntN(64, value);
}

/**
 * The bounds of a field's content. `end` is beyond the message if the field is malformed.
 * @param {Bytes} message @param {number} start The position after the tag. @param {number} type
 */
function contentBounds(message, start, type) {
  if (type === WIRE_TYPE.varint) return {start, end: varintEnd(message, start)};
  if (type === WIRE_TYPE.fixed64) return {start, end: start + 8};
  if (type === WIRE_TYPE.fixed32) return {start, end: start + 4};
  if (type === WIRE_TYPE.groupStart || type === WIRE_TYPE.groupEnd) return {start, end: start};
  const lengthEnd = varintEnd(message, start);
  if (type !== WIRE_TYPE.bytes || lengthEnd === Infinity) return {start, end: Infinity};
  return {start: lengthEnd, end: lengthEnd + varintUint32(message.slice(start, lengthEnd))};
}

/**
 * The fields at a message's top level, in stored order. Null if it is malformed.
 * @param {Bytes} message @returns {WireField[] | null}
 */
function wireFields(message) {
  const fields = [];
  const openGroups = [];
  for (let position = 0; position < message.length;) {
    const tagEnd = varintEnd(message, position);
    if (tagEnd === Infinity) return null;
    const tag = varintUint32(message.slice(position, tagEnd));
    const [number, type] = [tag >>> 3, tag & 7];
    const {start, end} = contentBounds(message, tagEnd, type);
    if (number === 0 || end > message.length) return null;
    if (openGroups.length === 0) fields.push({number, type, content: message.slice(start, end)});
    if (type === WIRE_TYPE.groupStart) openGroups.push(number);
    if (type === WIRE_TYPE.groupEnd && openGroups.pop() !== number) return null;
    position = end;
  }
  return openGroups.length ? null : fields;
}

/**
 * Those of the first string or message with that number. Empty if there is none.
 * @param {WireField[] | null} fields @param {number} number
 */
const bytesOfField = (fields, number) => fields?.find((field) => field.number === number && field.type === WIRE_TYPE.bytes)?.content ?? "";

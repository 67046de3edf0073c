// Decodes the objects that Kubernetes' API server stores as protobuf, to the same text as cmd/cairnctl/output/kubernetes_value.cc.

const KUBERNETES_MAGIC = "k8s\0";
const KUBERNETES_DEPTH_MAX = 24;  // Deeper messages are shown as strings.
// Above either limit a value is not decoded, because decoding and comparing block the page.
const KUBERNETES_BYTES_MAX = 4 << 20;
const KUBERNETES_LINES_MAX = 50000;

/**
 * Null unless `bytes` looks like a message.
 *
 * The wire format does not tell a string from a nested message, and short texts often parse as one. So printable text is a
 * string, and so are bytes that Kubernetes would not write: fields in descending order, groups and fixed-width numbers.
 * @param {Bytes} bytes
 */
function kubernetesFields(bytes) {
  const fields = isPrintableText(bytes) ? null : wireFields(bytes);
  const plausible = fields?.every(({number, type}, i) =>
    (type === WIRE_TYPE.varint || type === WIRE_TYPE.bytes) && (i === 0 || fields[i - 1].number <= number));
  return plausible ? fields : null;
}

/**
 * Stops once `lines` is longer than KUBERNETES_LINES_MAX.
 * @param {Bytes[]} lines @param {WireField[]} fields @param {number} depth
 */
function appendFieldLines(lines, fields, depth) {
  const indent = "  ".repeat(depth);
  for (const {number, type, content} of fields) {
    if (lines.length > KUBERNETES_LINES_MAX) return;
    const nested = type === WIRE_TYPE.bytes && depth < KUBERNETES_DEPTH_MAX && kubernetesFields(content);
    if (nested) {
      lines.push(`${indent}${number} {`);
      appendFieldLines(lines, nested, depth + 1);
      lines.push(`${indent}}`);
    } else {
      lines.push(`${indent}${number}: ${type === WIRE_TYPE.varint ? varintInt64(content) : quoteBytes(content)}`);
    }
  }
}

/**
 * A heading, and then the fields by number, one on each line. Null for any other value, also an encrypted one.
 * Only the envelope and the position of the name are known here, which are the same for all kinds.
 * @param {Bytes} value @returns {Bytes | null}
 */
function decodeKubernetes(value) {
  if (!value.startsWith(KUBERNETES_MAGIC) || value.length > KUBERNETES_BYTES_MAX) return null;
  const envelope = wireFields(value.slice(KUBERNETES_MAGIC.length));
  const type = wireFields(bytesOfField(envelope, 1));
  const [apiVersion, kind] = [bytesOfField(type, 1), bytesOfField(type, 2)];
  if (!kind) return null;
  const object = bytesOfField(envelope, 2);
  const metadata = wireFields(bytesOfField(wireFields(object), 1));
  const [name, namespace] = [bytesOfField(metadata, 1), bytesOfField(metadata, 3)];
  const lines = [escapeControls(`${kind} ${namespace && `${namespace}/`}${name} (${apiVersion})`)];
  const fields = kubernetesFields(object);
  if (fields) appendFieldLines(lines, fields, 0);
  else lines.push(quoteBytes(object));
  return lines.length > KUBERNETES_LINES_MAX ? null : lines.join("\n");
}

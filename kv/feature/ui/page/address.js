// The page's addresses, such as /ui#keys?key=/app/config&rev=17. Browsers do not send the fragment, so no key reaches a proxy's log.

/**
 * @typedef {object} Address
 * @property {string} view
 * @property {Bytes} [prefix] By default, the level of `key`.
 * @property {Bytes} [from] The first key or lock of a page, or the ID of its first lease.
 * @property {Bytes} [key]
 * @property {string} [rev] The revision at which `key` is read.
 * @property {string} [diff] The revision that it is compared with.
 * @property {string} [raw] If set, JSON is not indented and Kubernetes' objects are not decoded.
 * @property {string} [id] A lease, in hexadecimal.
 */

const VIEWS = ["status", "usage", "keys", "leases", "locks"];
const ADDRESS_FIELDS = /** @type {const} */ (["prefix", "from", "key", "rev", "diff", "raw", "id"]);

/**
 * URLSearchParams would replace bytes that are not UTF-8, and read "+" as a space.
 * @param {string} fragment
 */
function parseAddress(fragment) {
  const [, view, query] = fragment.match(/^#?([^?]*)\??(.*)$/s) ?? [];
  /** @type {Address} */
  const address = {view: VIEWS.includes(view) ? view : VIEWS[0]};
  for (const field of query.split("&")) {
    const name = ADDRESS_FIELDS.find((each) => field.startsWith(`${each}=`));
    if (name) address[name] = encodeUtf8(field.slice(name.length + 1)).replace(/%[0-9a-f]{2}/gi, escapedByte);
  }
  if (address.key && !(address.prefix && address.key.startsWith(address.prefix))) address.prefix = levelOf(address.key);
  return address;
}

/** @param {Address} address */
function formatAddress(address) {
  const fields = ADDRESS_FIELDS.flatMap((name) => {
    const value = address[name];
    if (!value || (name === "prefix" && address.key && value === levelOf(address.key))) return [];
    return `${name}=${value.replace(/[^\w/.:@~-]/g, (byte) => `%${hexDigits(byte).toUpperCase()}`)}`;
  });
  return `#${address.view}${fields.length ? "?" : ""}${fields.join("&")}`;
}

/** @param {Address} address @param {Attributes} attributes @param {Child[]} children */
function link(address, attributes, ...children) {
  const href = formatAddress(address);
  return make("a", {href, "data-id": href, ...attributes}, ...children);
}

/** @param {Bytes} key */
const keyLink = (key) => link({view: "keys", key}, {class: "bytes"}, displayBytes(key));
/** @param {Int64} id */
const leaseLink = (id) => link({view: "leases", id: hexId(id)}, {class: "mono"}, hexId(id));

/**
 * Links to the pages that start at `previous` and `next`. A page that was opened by its address may not know its predecessor.
 * @param {Address} address @param {{previous?: Bytes, next?: Bytes}} starts
 */
function pageLinks(address, {previous, next}) {
  /** @param {string} label @param {Bytes} from */
  const to = (label, from) => link({...address, from}, {class: "button", "data-id": label}, label);
  const links = address.from ? [previous === undefined ? to("First", "") : to("Previous", previous)] : [];
  return next ? [...links, to("Next", next)] : links;
}

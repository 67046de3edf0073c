// The list of leases. A lease records no owner, so its holder is shown by its keys and the user who wrote the first.

const ROWS_PER_PAGE = 25;
const ROWS_READ_AT_ONCE = 4;
const KEYS_PER_SCAN_READ = 5000;
const KEYS_SCANNED_MAX = 200000;
const LEASE_KEYS_LISTED = 3;
const LEASE_KEYS_SHOWN = 1000;

/** @typedef {{keysByLease: Map<Int64, Bytes[]>, truncated: boolean}} LeasedKeys */

/**
 * Finds leases by reading the keys' names. Unlike LeaseLeases, that needs no permission for other users' keys.
 * @param {Bytes} prefix @param {AbortSignal} signal @returns {Promise<LeasedKeys>}
 */
async function scanLeasedKeys(prefix, signal) {
  /** @type {Map<Int64, Bytes[]>} */
  const keysByLease = new Map();
  let scanned = 0;
  for (const range of readableRanges(prefix)) {
    while (range.start < range.end) {
      if (scanned >= KEYS_SCANNED_MAX) return {keysByLease, truncated: true};
      const {kvs = [], more} = await readRange({...rangeFields(range), limit: KEYS_PER_SCAN_READ, keys_only: true}, signal);
      for (const {key, lease} of kvs) {
        if (!lease) continue;
        if (!keysByLease.has(lease)) keysByLease.set(lease, []);
        keysByLease.get(lease)?.push(atob(key));
      }
      scanned += kvs.length;
      range.start = more ? `${atob(kvs[kvs.length - 1].key)}\0` : range.end;
    }
  }
  return {keysByLease, truncated: false};
}

/** @param {AbortSignal} signal */
const scanUnlessAllReadable = (signal) => mayReadAll("") ? undefined : scanLeasedKeys("", signal);

/** @param {AbortSignal} signal */
const listLeases = async (signal) => ((await call("lease/leases", {}, signal)).leases ?? []).map(({ID}) => ID);

/**
 * The page of the sorted `names` that begins at `from`, and the starts of its neighbours.
 * @param {string[]} names @param {string} from
 */
function pageOf(names, from = "") {
  const first = names.filter((name) => name < from).length;
  const previous = first > ROWS_PER_PAGE ? names[first - ROWS_PER_PAGE] : "";
  return {names: names.slice(first, first + ROWS_PER_PAGE), previous, next: names.at(first + ROWS_PER_PAGE)};
}

/**
 * Reads a few rows at a time. Calls that wait for a quorum would otherwise take all of the browser's six connections.
 * @param {string[]} names @param {(name: string) => Promise<Element | null>} readRow
 */
async function readRows(names, readRow) {
  const rows = [];
  for (let i = 0; i < names.length; i += ROWS_READ_AT_ONCE) rows.push(...await Promise.all(names.slice(i, i + ROWS_READ_AT_ONCE).map(readRow)));
  return rows.filter((row) => row !== null);
}

/**
 * Fills the table of leases or of locks.
 * @param {"lease" | "lock"} kind @param {{rows: Element[], links: Element[], title: string, truncated?: boolean, prefix?: Bytes}} contents
 */
function showTable(kind, {rows, links, title, truncated, prefix}) {
  update(byId(`${kind}s`), rows);
  update(byId(`${kind}-pages`), links);
  byId(`${kind}-table`).hidden = rows.length === 0;
  const isEmptySearch = rows.length === 0 && Boolean(prefix);
  const orId = kind === "lease" ? ", or a whole lease ID" : "";
  if (truncated) setText(`${kind}-count`, `${title} among the first ${count(KEYS_SCANNED_MAX)} keys. Enter a prefix to search others.`);
  else setText(`${kind}-count`, isEmptySearch ? `${title}. A search matches the start of a key${orId}: shorten it, or clear it.` : title);
}

/**
 * Null if the lease has ended.
 * @param {Int64} id @param {Bytes[] | undefined} knownKeys @param {number} keysShown @param {AbortSignal} signal
 */
async function leaseRow(id, knownKeys, keysShown, signal) {
  const lease = await call("lease/timetolive", {ID: id, keys: !knownKeys}, signal);
  if (!lease.grantedTTL) return null;
  const keys = knownKeys ?? (lease.keys ?? []).map((key) => atob(key)).sort();
  const first = keys.length ? (await readRange({key: btoa(keys[0]), keys_only: true}, signal)).kvs?.[0] : undefined;
  const [remaining, granted] = [Math.max(0, number(lease.TTL)), number(lease.grantedTTL)];
  return make("tr", {}, make("th", {}, leaseLink(id)),
    make("td", {"data-label": "Time to live"}, make("meter", {"value": remaining, "max": granted, "aria-hidden": "true"}),
      `${ageText(remaining)} of ${ageText(granted)}`),
    make("td", {"data-label": "Keys"}, ...keys.slice(0, keysShown).map((key) => make("div", {}, keyLink(key))),
      keys.length > keysShown ? note(`and ${count(keys.length - keysShown)} more`) : null, keys.length ? null : "–"),
    make("td", {"data-label": "First key written"}, first ? stamp(await readChange(first.key, first.mod_revision, signal)) : "–"));
}

/** @param {string} hex @returns {Int64} */
function parseLeaseId(hex) {
  const [, sign, digits] = hex.match(/^(-?)([0-9a-f]{1,16})$/i) ?? [];
  if (!digits) throw new Error(`The address has "${hex}" in place of a lease ID.`);
  return String(BigInt.asIntN(64, BigInt(`0x${digits}`) * (sign ? -1n : 1n)));
}

/**
 * The lease that a search names, in hexadecimal as in cairnctl's text, or in decimal as in JSON. Undefined if none has that ID.
 * @param {Bytes} search @param {AbortSignal} signal
 */
async function findLease(search, signal) {
  const text = search.trim();
  const ids = /^-?[0-9a-f]{1,16}$/i.test(text) ? [parseLeaseId(text)] : [];
  if (/^-?\d{1,19}$/.test(text)) ids.push(String(BigInt.asIntN(64, BigInt(text))));
  for (const id of ids) {
    if ((await call("lease/timetolive", {ID: id}, signal)).grantedTTL) return hexId(id);
  }
  return undefined;
}

/** @param {Address} address @param {AbortSignal} signal */
async function refreshLeases(address, signal) {
  const {from, prefix: search = ""} = address;
  const matches = search && !address.id ? await scanLeasedKeys(search, signal) : undefined;
  // Keys come first, because a prefix such as "db" is also a number.
  const selected = address.id ?? (matches?.keysByLease.size === 0 ? await findLease(search, signal) : undefined);
  const prefix = selected ? "" : search;
  const scan = prefix ? matches : await scanUnlessAllReadable(signal);
  const all = selected ? [selected] : (scan ? [...scan.keysByLease.keys()] : await listLeases(signal)).map(hexId).sort();
  const page = pageOf(all, from);
  const rows = await readRows(page.names.map(parseLeaseId), (id) =>
    leaseRow(id, scan && (scan.keysByLease.get(id) ?? []), selected ? LEASE_KEYS_SHOWN : LEASE_KEYS_LISTED, signal));
  signal.throwIfAborted();
  const title = selected ? `Lease ${selected}${rows.length ? "" : " has ended, or never existed"}` : countOf(all.length, "lease");
  const links = selected ? [link({view: "leases"}, {class: "button"}, "All leases")] : pageLinks(address, page);
  showTable("lease", {rows, links, title, truncated: scan?.truncated, prefix});
}

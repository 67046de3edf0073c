// The list of locks and elections. Each participant has a key NAME/<its lease in hexadecimal>, and the oldest key below NAME/ holds the lock.

const WAITERS_SHOWN = 5;
// Asking for one lease's keys is taken to cost as much as scanning this many keys.
const KEYS_PER_LEASE_READ = 200;

/**
 * Reads the leases' keys or scans the prefix, whichever is less work. Only the scan works without a quorum.
 * @param {Bytes} prefix @param {AbortSignal} signal @returns {Promise<LeasedKeys>}
 */
async function findLeasedKeys(prefix, signal) {
  const {total} = await countKeys(readableRanges(prefix), signal);
  const ids = total > KEYS_PER_SCAN_READ && mayReadAll("") ? await listLeases(signal) : null;
  if (!ids || ids.length * KEYS_PER_LEASE_READ > Math.min(total, KEYS_SCANNED_MAX)) return scanLeasedKeys(prefix, signal);
  const keysByLease = new Map();
  for (const id of ids) {
    const lease = await call("lease/timetolive", {ID: id, keys: true}, signal).catch(() => null);
    if (!lease) return scanLeasedKeys(prefix, signal);
    keysByLease.set(id, (lease.keys ?? []).map((key) => atob(key)).filter((key) => key.startsWith(prefix)));
  }
  return {keysByLease, truncated: false};
}

/**
 * A participant's lease, and its value, which in an election is the proclamation.
 * @param {KeyValue} kv
 */
function participant({key, value, lease}) {
  return make("div", {}, lease ? leaseLink(lease) : keyLink(atob(key)),
    ...(value ? [" ", make("span", {class: "bytes"}, displayBytes(atob(value), {limit: 100}))] : []));
}

/**
 * Null if the lock has been released.
 * @param {Bytes} queue The lock's name and a slash. @param {AbortSignal} signal
 */
async function lockRow(queue, signal) {
  const name = make("th", {}, link({view: "keys", prefix: queue}, {class: "bytes"}, displayBytes(queue.slice(0, -1) || queue)));
  if (!mayReadAll(queue)) return make("tr", {}, name, make("td", {colspan: 4}, "The holder is unknown: your roles may read only a part of the queue."));
  const oldestFirst = {...rangeFields(prefixRange(queue)), sort_target: "CREATE", sort_order: "ASCEND", limit: 1 + WAITERS_SHOWN};
  const {kvs: [holder, ...waiters] = [], count: participants} = await readRange(oldestFirst, signal);
  if (!holder?.create_revision) return null;
  const others = number(participants) - 1 - waiters.length;
  return make("tr", {}, name, make("td", {"data-label": "Holder"}, participant(holder)),
    make("td", {"data-label": "Requested"}, stamp(await readChange(holder.key, holder.create_revision, signal))),
    make("td", {"data-label": "Create revision"}, holder.create_revision),
    make("td", {"data-label": "Waiting"}, ...waiters.map(participant), others ? note(`and ${count(others)} more`) : null, waiters.length ? null : "–"));
}

/** @param {Address} address @param {AbortSignal} signal */
async function refreshLocks(address, signal) {
  const {keysByLease, truncated} = await findLeasedKeys(address.prefix ?? "", signal);
  const queues = new Set([...keysByLease].flatMap(([lease, keys]) => {
    const hex = hexId(lease);
    return keys.filter((key) => key.endsWith(`/${hex}`)).map((key) => key.slice(0, -hex.length));
  }));
  const page = pageOf([...queues].sort(), address.from);
  const rows = await readRows(page.names, (queue) => lockRow(queue, signal));
  signal.throwIfAborted();
  showTable("lock", {rows, links: pageLinks(address, page), title: countOf(queues.size, "lock"), truncated, prefix: address.prefix});
}

// The load by origin and the stored bytes by prefix, as `cairnctl top` and `cairnctl du` show them.

/** @typedef {{keys: number, live: number, history: number}} Size */

const LOAD_LISTS = {users: "User", clients: "Client", connections: "Connection", prefixes: "Prefix"};
const LOAD_ROWS_SHOWN = 5;
const SIZES_SHOWN = 30;
const SIZES_KEPT = 20000;
const QUOTAS_SHOWN = 100;

/** @param {string[]} texts */
const numberCells = (...texts) => texts.map((text) => make("td", {class: "number"}, text));
/** @param {Base64 | undefined} name */
const nameCell = (name) => make("td", {class: "bytes"}, name ? displayField(name) : "–");

/** @param {string} kind @param {LoadRow} row */
function loadRow(kind, row) {
  const requests = number(row.requests);
  return make("tr", {}, make("th", {}, kind), nameCell(row.name), ...numberCells(
    threeDigits(requests), threeDigits(number(row.rejected)), byteSize(Math.round(number(row.received_bytes))),
    byteSize(Math.round(number(row.sent_bytes))), duration(requests && 1e6 * number(row.waiting_seconds) / requests),
    count(number(row.watch_lag))));
}

/** @param {Partial<Diagnosis>} diagnosis */
function showLoad({load = {}, members = []}) {
  const rows = Object.entries(LOAD_LISTS).flatMap(([list, kind]) =>
    (load[/** @type {LoadList} */ (list)] ?? []).slice(0, LOAD_ROWS_SHOWN).map((row, i) => loadRow(i ? "" : kind, row)));
  update(byId("load"), rows);
  byId("load-table").hidden = rows.length === 0;
  const missing = members.filter((each) => !each.details?.load).map(({member}) => member.name ?? hexId(member.ID));
  byId("load-note").textContent = load.needs_root ? "Listing users, clients and prefixes needs the root role." :
    `${rows.length ? "The heaviest" : "None"} in the cluster in the last five to ten seconds.` +
    (missing.length ? ` Without ${missing.join(", ")}: unreachable.` : "");
}

/** @param {Partial<Diagnosis>} diagnosis */
function showQuotas({quotas = []}) {
  const fullest = [...quotas].sort((a, b) => (b.used_ratio ?? 0) - (a.used_ratio ?? 0)).slice(0, QUOTAS_SHOWN);
  update(byId("quotas"), fullest.map((quota) => make("tr", {}, nameCell(quota.prefix), ...numberCells(
    `${Math.round(100 * (quota.used_ratio ?? 0))} %`, quota.live_bytes ? byteSize(number(quota.live_bytes)) : "–",
    (quota.counting ? "~" : "") + byteSize(number(quota.bytes)), byteSize(number(quota.limit_bytes)), count(number(quota.keys)),
    quota.limit_keys ? count(number(quota.limit_keys)) : "–", count(number(quota.requests)), count(number(quota.rejections))))));
  byId("quotas-section").hidden = quotas.length === 0;
  byId("quotas-note").textContent = `${count(fullest.length)} of ${count(quotas.length)}, the fullest first.`;
}

// The request of the scan in progress. Replacing it ends that scan.
/** @type {object | null} */
let sizeScan = null;

/** @param {[Base64, Size][]} sizes @param {string} text */
function showSizes(sizes, text) {
  update(byId("sizes"), sizes.slice(0, SIZES_SHOWN).map(([prefix, {keys, live, history}]) =>
    make("tr", {}, nameCell(prefix), ...numberCells(count(keys), byteSize(live), byteSize(history)))));
  byId("sizes-table").hidden = sizes.length === 0;
  byId("sizes-note").textContent = text;
}

/** @param {Partial<Size>} total @param {PrefixSize} size */
function addSize({keys = 0, live = 0, history = 0} = {}, size = {}) {
  return {keys: keys + number(size.keys), live: live + number(size.live_bytes), history: history + number(size.history_bytes)};
}

/** @param {Bytes} prefix @param {number} depth */
async function measureSizes(prefix, depth) {
  /** @type {{prefix: Base64, depth: number, from?: object}} */
  const request = sizeScan = {prefix: btoa(prefix), depth};
  const sizes = new Map();
  let total = addSize();
  let caveat = "";
  do {
    const page = await call("cairn/prefix-sizes", request).catch(messageOf);
    if (sizeScan !== request) return;
    if (typeof page === "string") return showSizes([], page);
    for (const size of page.sizes ?? []) {
      sizes.set(size.prefix, addSize(sizes.get(size.prefix), size));
      total = addSize(total, size);
    }
    const ranked = [...sizes].sort(([, a], [, b]) => b.live + b.history - a.live - a.history);
    for (const [small] of ranked.slice(SIZES_KEPT)) sizes.delete(small);
    if (ranked.length > SIZES_KEPT) caveat = " Too many prefixes: only the total is exact.";
    request.from = page.next;
    showSizes(ranked, `${page.next ? "Scanning" : "Total"}: ${count(total.keys)} keys, ${byteSize(total.live)} live, ` +
      `${byteSize(total.history)} of history.${caveat}`);
  } while (request.from);
}

function clearUsage() {
  sizeScan = null;
  showSizes([], "");
  showLoad({});
  showQuotas({});
}

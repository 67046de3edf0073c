// Lists one level of the key space. A level ends with a slash; a key's leading slash starts no level of its own.

/** @typedef {{name: Bytes, keys: number, kv?: KeyValue}} Entry A key with its `kv`, or a lower level with the number of its keys. */
/** @typedef {{entries: Entry[], next?: Bytes, total: number, revision: Int64}} Level */

const ENTRIES_PER_PAGE = 50;

/** @param {Bytes} key */
const levelOf = (key) => key.lastIndexOf("/") > 0 ? key.slice(0, key.lastIndexOf("/") + 1) : "";
/** @param {Bytes} prefix */
const levelAbove = (prefix) => levelOf(prefix.slice(0, -1));

/**
 * Counts at one revision, which it also returns.
 * @param {KeyRange[]} ranges @param {AbortSignal} signal
 */
async function countKeys(ranges, signal) {
  let [total, revision] = [0, "0"];
  for (const range of ranges) {
    const response = await readRange({...rangeFields(range), revision, count_only: true}, signal);
    total += number(response.count);
    if (revision === "0") revision = response.header.revision;
  }
  return {total, revision};
}

/**
 * Yields the entries of a range in order. A lower level may come in several parts, whose numbers add up.
 *
 * When a batch ends within a lower level, the next starts behind that level. Each response counts the keys up to the range's
 * end, so two counts give the number of keys skipped. An entry thus costs at most one request, however many keys it has.
 * @param {Bytes} prefix @param {KeyRange} range @param {Int64} revision @param {AbortSignal} signal
 * @returns {AsyncGenerator<Entry>}
 */
async function* entriesIn(prefix, {start, end}, revision, signal) {
  /** @param {Bytes} from */
  const read = (from) => readRange({...rangeFields({start: from, end}), revision, limit: ENTRIES_PER_PAGE + 1, keys_only: true}, signal);
  /** @type {Partial<Responses["kv/range"]>} */
  let batch = await read(start);
  while (batch.kvs) {
    const entries = batch.kvs.map((kv) => {
      const key = atob(kv.key);
      const slash = key.indexOf("/", Math.max(prefix.length, 1));
      return slash < 0 ? {name: key, keys: 1, kv} : {name: key.slice(0, slash + 1), keys: 1};
    });
    yield* entries;
    if (!batch.more) return;
    const last = entries[entries.length - 1];
    const unread = number(batch.count) - entries.length;
    const behind = last.kv ? `${last.name}\0` : prefixRange(last.name).end;
    batch = behind < end ? await read(behind) : {};
    yield {name: last.name, keys: unread - number(batch.count)};
  }
}

/**
 * One page of the readable entries that start with `prefix`, at one revision.
 * @param {Bytes} prefix @param {Bytes} from @param {AbortSignal} signal
 * @returns {Promise<Level>}
 */
async function readLevel(prefix, from, signal) {
  const ranges = readableRanges(prefix);
  const {total, revision} = await countKeys(ranges, signal);
  /** @type {Entry[]} */
  const entries = [];
  for (const range of clipRanges(ranges, {start: from, end: AFTER_ALL_KEYS})) {
    for await (const entry of entriesIn(prefix, range, revision, signal)) {
      const last = entries.at(-1);
      if (last?.name === entry.name) last.keys += entry.keys;
      else if (entries.length < ENTRIES_PER_PAGE) entries.push(entry);
      else return {entries, next: entry.name, total, revision};
    }
  }
  return {entries, total, revision};
}

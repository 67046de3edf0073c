// Reads a key's versions and deletions, newest first, as far as compaction has kept them.

/** @typedef {{kv: KeyValue, change?: Change}} HistoryEntry A version without its value, or a deletion. */
/** @typedef {{entries: HistoryEntry[], more: boolean, failure: string}} KeyHistory */

/** @param {Int64} revision */
const revisionBefore = (revision) => String(BigInt(revision) - 1n);
/** @param {KeyValue} kv From a change. */
const isDeletion = (kv) => !kv.version;

/**
 * The deletion of a key that does not exist at `revision`. Undefined if it never existed, or its deletion is compacted.
 *
 * The member returns changes oldest first. If they fill more than one page, a bisection skips to the last, because reading
 * all pages may scan the whole store's history.
 * @param {Base64} key @param {Int64} revision @param {AbortSignal} signal
 */
async function findDeletion(key, revision, signal) {
  /** @type {Change | undefined} */
  let last;
  // Invariant: the last change is `last`, or is between `low` and `high`. Revision 0 stands for the oldest that is kept.
  for (let low = 0n, high = BigInt(revision); low <= high;) {
    const first = low && (low + high) / 2n;
    const request = {key, first_revision: String(first), last_revision: String(high), keys_only: true, serializable: true};
    const {changes, next_revision} = await call("cairn/history/changes", request, signal);
    last = changes?.at(-1) ?? last;
    if (next_revision) low = BigInt(next_revision) > first ? BigInt(next_revision) : first + 1n;
    else if (changes) break;
    else high = first - 1n;
  }
  return last && isDeletion(last.kv) ? last : undefined;
}

/**
 * Up to `wanted` entries, from `newest` backwards. A deletion is followed by the versions that preceded it.
 * @param {KeyValue} newest A version or a deletion. @param {number} wanted @param {AbortSignal} signal
 * @returns {Promise<KeyHistory>}
 */
async function readKeyHistory(newest, wanted, signal) {
  const {key} = newest;
  const entries = [];
  /** @type {KeyValue | undefined} */
  let kv = newest;
  try {
    while (kv && entries.length < wanted) {
      entries.push({kv, change: await readChange(key, kv.mod_revision, signal)});
      const revision = revisionBefore(kv.mod_revision);
      if (kv.version === "1") kv = (await findDeletion(key, revision, signal))?.kv;
      else kv = (await readRange({key, revision, keys_only: true}, signal)).kvs?.[0];
    }
  } catch (error) {
    return {entries, more: !isCompacted(error), failure: isCompacted(error) ? "Older versions were compacted." : messageOf(error)};
  }
  return {entries, more: Boolean(kv), failure: ""};
}

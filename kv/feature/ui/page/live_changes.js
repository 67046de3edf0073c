// Watches the prefix that the key browser shows. It lists the latest changes, and tells the browser when to read again.

const CHANGES_SHOWN = 50;
// Above either rate the watch ends: an open page must not become a load on the member.
const CHANGES_PER_SECOND_MAX = 1000;
const CHANGED_BYTES_PER_SECOND_MAX = 8 << 20;

class LiveChanges {
  #prefix;
  /** @type {{range: KeyRange, seen: bigint}[] | null} One for each readable range. Null if they cannot be resumed. */
  #watches = null;
  /** @type {{key: Bytes, revision: Int64, deleted: boolean}[]} The newest first. */
  #changes = [];
  /** @type {AbortController | null} */
  #stream = null;
  #since = "";
  #overloaded = false;

  /** @param {Bytes} prefix */
  constructor(prefix) {
    this.#prefix = prefix;
    this.#showState("");
    this.show();
    byId("resume").onclick = () => {
      this.#overloaded = false;
      this.#showState("Resuming.");
    };
  }

  /** @param {Int64} revision */
  mayHaveChangedSince(revision) {
    return !this.#stream || !this.#watches || this.#watches.some(({seen}) => seen > BigInt(revision));
  }

  /**
   * Resumes where the watch stopped, or else starts after `revision`.
   * @param {Int64} revision
   */
  async start(revision) {
    if (this.#stream || this.#overloaded || document.hidden) return;
    if (!this.#watches) {
      this.#watches = readableRanges(this.#prefix).map((range) => ({range, seen: BigInt(revision)}));
      this.#changes = [];
      this.#since = revision;
    }
    if (this.#watches.length === 0) return;
    const stream = this.#stream = new AbortController();
    // A browser opens six connections to a host, so the watches of six hidden tabs would block all other requests.
    document.addEventListener("visibilitychange", () => this.stop(), {signal: stream.signal});
    this.#showState(`Watching since revision ${this.#since}.`);
    const reason = await this.#follow(this.#watches, stream.signal).catch(messageOf);
    if (stream.signal.aborted) return;
    this.stop();
    this.#showState(`Stopped: ${reason}.`);
  }

  stop() {
    this.#stream?.abort();
    this.#stream = null;
  }

  show() {
    const prefix = this.#prefix;
    update(byId("changes"), this.#changes.map(({key, revision, deleted}) => make("li", {},
      link({view: "keys", prefix, key, rev: revision}, {}, bytesLabel(key.slice(levelOf(prefix).length) || key),
        make("span", {class: deleted ? "note deleted" : "note"}, `${deleted ? "DELETE" : "PUT"} at ${revision}`)))));
  }

  /** @param {string} text */
  #showState(text) {
    setText("watch-state", text);
    byId("resume").hidden = !this.#overloaded;
  }

  /**
   * Returns why the watch ended.
   * @param {{range: KeyRange, seen: bigint}[]} watches @param {AbortSignal} signal
   */
  async #follow(watches, signal) {
    let second = {end: 0, changes: 0, bytes: 0};
    const requests = watches.map(({range, seen}, i) => ({...rangeFields(range), start_revision: String(seen + 1n), watch_id: i + 1}));
    for await (const {watch_id, canceled, cancel_reason, compact_revision, events = []} of watch(requests, signal)) {
      if (compact_revision) this.#watches = null;
      if (canceled) return cancel_reason ?? "the history was compacted";
      if (events.length === 0) continue;
      const latest = events.slice(-CHANGES_SHOWN).reverse()
        .map(({type, kv}) => ({key: atob(kv.key), revision: kv.mod_revision, deleted: type === "DELETE"}));
      watches[number(watch_id) - 1].seen = BigInt(latest[0].revision);
      this.#changes = [...latest, ...this.#changes].sort((a, b) => number(b.revision) - number(a.revision)).slice(0, CHANGES_SHOWN);
      if (performance.now() > second.end) second = {end: performance.now() + 1000, changes: 0, bytes: 0};
      second.changes += events.length;
      second.bytes += sum(events, ({kv}) => kv.value?.length ?? 0);
      if (second.changes > CHANGES_PER_SECOND_MAX || second.bytes > CHANGED_BYTES_PER_SECOND_MAX) {
        this.#overloaded = true;
        this.#watches = null;
        return "too many changes under this prefix";
      }
    }
    return "the member closed the stream";
  }
}

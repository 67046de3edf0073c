// The key browser. Keys stay in base64 except for display. Reads are serializable, so they need no quorum.

const KEYS_PER_PAGE = 50;
const VERSIONS_PER_PAGE = 10;
const CHANGES_SHOWN = 50;
const KEY_BYTES_SHOWN = 512;
const VALUE_BYTES_SHOWN = 16384;
// Above either rate the watch ends: an open page must not become a load on the member.
const CHANGES_PER_SECOND_MAX = 1000;
const CHANGED_BYTES_PER_SECOND_MAX = 8 << 20;

// Nodes for UTF-8 text, or else for its bytes. Invisible characters become escapes, in another colour than the same text typed.
function displayBytes(base64, limit) {
  const all = atob(base64 ?? "");
  const truncated = all.length > limit;
  let text = all.slice(0, limit);
  let invisible = /([^ -~]+)/;
  try {
    const bytes = Uint8Array.from(text, (byte) => byte.charCodeAt(0));
    text = new TextDecoder("utf-8", {fatal: true, ignoreBOM: true}).decode(bytes, {stream: truncated});
    invisible = /((?![\n\t])[\p{Cc}\p{Cf}])/u;
  } catch {
    // It is binary.
  }
  const escape = (character) => {
    const digits = character.codePointAt(0).toString(16).padStart(2, "0");
    return digits.length === 2 ? `\\x${digits}` : `\\u{${digits}}`;
  };
  const nodes = text.split(invisible).map((part, i) => i % 2 ? make("span", {class: "escape"}, [...part].map(escape).join("")) : part);
  return truncated ? [...nodes, make("span", {class: "escape"}, `… ${count(all.length - limit)} more bytes`)] : nodes;
}

function prefixRange(prefix) {
  const bytes = [...new TextEncoder().encode(prefix)];
  const encode = (list) => btoa(String.fromCharCode(...list));
  if (bytes.length === 0) return {key: encode([0]), range_end: encode([0])};
  return {key: encode(bytes), range_end: encode([...bytes.slice(0, -1), bytes.at(-1) + 1])};  // UTF-8 has no 0xff.
}

const note = (text) => make("p", {class: "note"}, text);
const readRange = (request) => call("kv/range", {...request, serializable: true});

function keyItem(key, label, selected) {
  const attributes = {class: "key bytes", "data-key": key, "aria-pressed": selected && "true"};
  return make("li", {}, make("button", attributes, ...displayBytes(key, KEY_BYTES_SHOWN)), make("span", {class: "note"}, label));
}

// When and by whom `key` was changed at `revision`.
async function stampNote(key, revision) {
  const request = {key, first_revision: revision, last_revision: revision, keys_only: true, serializable: true};
  const {changes, error} = await call("cairn/history/changes", request).catch((failure) => ({error: failure.message}));
  if (error && !/compacted/.test(error)) return note(error);
  const {unix_ms, user, lease_expiry} = changes?.[0] ?? {};
  return make("p", {class: "note stamp"}, unix_ms ? timeText(unix_ms) : "Time unknown", lease_expiry ? ", by lease expiry" : "",
    ...(user ? [", by ", ...displayBytes(user, KEY_BYTES_SHOWN)] : []));
}

// Appends the versions at `revision` and before, back to the key's creation. Revision 0 is the current one.
async function appendVersions(list, key, revision) {
  try {
    for (let i = 0; i < VERSIONS_PER_PAGE; i++) {
      const kv = (await readRange({key, revision: String(revision)})).kvs?.[0];
      if (!kv) return list.append(note("The key does not exist."));
      list.append(note(`Version ${kv.version}, revision ${kv.mod_revision}${kv.lease ? `, lease ${hexId(kv.lease)}` : ""}`),
        await stampNote(key, kv.mod_revision), make("pre", {class: "bytes"}, ...displayBytes(kv.value, VALUE_BYTES_SHOWN)));
      if (kv.version === "1") return;
      revision = BigInt(kv.mod_revision) - 1n;
    }
    const older = list.appendChild(make("button", {}, "Older versions"));
    older.onclick = () => {
      older.remove();
      appendVersions(list, key, revision);
    };
  } catch (error) {
    list.append(note(/compacted/.test(error.message) ? "Older versions were compacted." : error.message));
  }
}

// The keys with one prefix. After close() it no longer changes the page.
class KeyBrowser {
  #range;
  #pageStarts;
  #page = {};
  #selected = null;
  #changes = [];
  #outdated = new Set();  // What the next refresh reads again: "list", "history".
  #watch = new AbortController();
  #closed = false;

  constructor(prefix) {
    this.#range = prefixRange(prefix);
    this.#pageStarts = [this.#range.key];
  }

  async open() {
    byId("history").replaceChildren(note("Select a key."));
    if (!await this.#list(this.#pageStarts)) return;
    byId("browser").hidden = false;
    byId("watch-state").textContent = "Watching.";
    const reason = await this.#follow(BigInt(this.#page.header.revision) + 1n).catch((error) => error.message);
    this.#watch.abort();
    if (!this.#closed) byId("watch-state").textContent = `Stopped: ${reason}. List again to resume.`;
  }

  close() {
    this.#closed = true;
    this.#watch.abort();
    byId("browser").hidden = true;
    for (const id of ["keys", "history", "changes", "keys-error"]) byId(id).replaceChildren();
  }

  next() {
    this.#list([...this.#pageStarts, btoa(atob(this.#page.kvs.at(-1).key) + "\0")]);
  }

  previous() {
    this.#list(this.#pageStarts.slice(0, -1));
  }

  async select(key) {
    this.#selected = key;
    this.#show();
    const list = make("div", {}, make("p", {class: "bytes"}, ...displayBytes(key, VALUE_BYTES_SHOWN)));
    const last = this.#changes.find(({kv}) => kv.key === key);
    if (last?.type === "DELETE") {
      list.append(note(`Deleted at revision ${last.kv.mod_revision}`), await stampNote(key, last.kv.mod_revision));
    }
    await appendVersions(list, key, last?.type === "DELETE" ? BigInt(last.kv.mod_revision) - 1n : 0n);
    if (this.#closed || this.#selected !== key) return;
    byId("history").replaceChildren(list);
    byId("history").scrollTop = 0;
  }

  async refresh() {
    if (this.#outdated.delete("list")) await this.#list(this.#pageStarts);
    // Not while older versions are being read.
    if (byId("history").scrollTop === 0 && this.#outdated.delete("history")) await this.select(this.#selected);
  }

  async #list(pageStarts) {
    const shown = this.#pageStarts;
    const page = await readRange({...this.#range, key: pageStarts.at(-1), limit: KEYS_PER_PAGE, keys_only: true}).catch((error) => ({error}));
    if (this.#closed || shown !== this.#pageStarts) return false;
    byId("keys-error").textContent = page.error?.message ?? "";
    if (page.error) return false;
    this.#page = page;
    this.#pageStarts = pageStarts;
    this.#show();
    return true;
  }

  #show() {
    if (this.#closed) return;
    const kvs = this.#page.kvs ?? [];
    const skipped = (this.#pageStarts.length - 1) * KEYS_PER_PAGE;
    byId("key-count").textContent =
      kvs.length ? `${count(skipped + 1)} to ${count(skipped + kvs.length)} of ${count(skipped + number(this.#page.count))}` : "No keys";
    byId("previous").disabled = skipped === 0;
    byId("next").disabled = !this.#page.more;
    update(byId("keys"), kvs.map((kv) => keyItem(kv.key, `version ${kv.version}`, kv.key === this.#selected)));
    update(byId("changes"), this.#changes.map(({type, kv}) => keyItem(kv.key, `${type ?? "PUT"} at ${kv.mod_revision}`, false)));
  }

  // Returns why the watch ended.
  async #follow(revision) {
    let second = {end: 0};
    const request = {create_request: {...this.#range, start_revision: String(revision)}};
    for await (const {canceled, cancel_reason, events = []} of stream("watch", request, this.#watch.signal)) {
      if (canceled) return cancel_reason ?? "the history was compacted";
      if (performance.now() > second.end) second = {end: performance.now() + 1000, changes: 0, bytes: 0};
      second.changes += events.length;
      second.bytes += sum(events, ({kv}) => kv.value?.length ?? 0);
      this.#changes = [...events.slice(-CHANGES_SHOWN).reverse(), ...this.#changes].slice(0, CHANGES_SHOWN);
      if (events.length) this.#outdated.add("list");
      if (events.some(({kv}) => kv.key === this.#selected)) this.#outdated.add("history");
      if (second.changes > CHANGES_PER_SECOND_MAX || second.bytes > CHANGED_BYTES_PER_SECOND_MAX) {
        return "too many changes under this prefix";
      }
    }
    return "the member closed the stream";
  }
}

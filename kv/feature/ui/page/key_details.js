// One key in the key browser: its value at a revision, or the difference from another, and its versions.

const VERSIONS_PER_PAGE = 10;

/** @param {KeyValue | undefined} kv */
const valueBytes = (kv) => atob(kv?.value ?? "");

/** @param {KeyValue} kv */
function downloadValue(kv) {
  const anchor = document.createElement("a");
  anchor.href = URL.createObjectURL(new Blob([byteArray(valueBytes(kv))], {type: "application/octet-stream"}));
  anchor.download = `value-${kv.mod_revision}`;  // A key must not choose the file's extension.
  anchor.click();
  URL.revokeObjectURL(anchor.href);
}

function clearKeyDetails() {
  for (const id of ["key-name", "key-error", "key-facts", "key-modes", "key-value", "versions", "versions-note"]) byId(id).replaceChildren();
  byId("download").hidden = byId("history").hidden = true;
}

// Shows one address, until `signal` is aborted.
class KeyDetails {
  #address;
  #key;
  #signal;
  /** @type {{revision: Int64, state: string} | null} When the key was last read, and its last change at that time. */
  #read = null;
  #versionsWanted;
  #listings = 0;

  /** @param {Address} address @param {Bytes} key @param {AbortSignal} signal */
  constructor(address, key, signal) {
    this.#address = address;
    this.#key = key;
    this.#signal = signal;
    // Selecting a version does not shorten the list.
    this.#versionsWanted = Math.max(VERSIONS_PER_PAGE, byId("versions").children.length);
    byId("key-name").replaceChildren(displayBytes(key, {limit: VALUE_BYTES_SHOWN}));
    byId("details").ariaBusy = "true";
  }

  /** @param {LiveChanges} changes */
  async refresh(changes) {
    if (this.#read && !changes.mayHaveChangedSince(this.#read.revision)) return;
    try {
      const {header, kvs: [latest] = []} = await readRange({key: btoa(this.#key), keys_only: true}, this.#signal);
      const newest = latest ?? (await findDeletion(btoa(this.#key), header.revision, this.#signal))?.kv;
      const state = newest?.mod_revision ?? "";
      if (state !== this.#read?.state) await this.#show(this.#address.rev || (!latest && state) || header.revision, newest);
      this.#read = {revision: header.revision, state};
    } catch (error) {
      if (!this.#read && !this.#signal.aborted) this.#showNoValue();  // What is there belongs to the previous address.
      throw error;
    } finally {
      if (!this.#signal.aborted) byId("details").ariaBusy = "false";
    }
  }

  /** @param {string} revision */
  async #readAt(revision, options = {keys_only: false}) {
    if (!/^[1-9]\d{0,18}$/.test(revision)) throw new Error(`The address has "${revision}" in place of a revision.`);
    try {
      return (await readRange({key: btoa(this.#key), revision, ...options}, this.#signal)).kvs?.[0];
    } catch (cause) {
      if (isCompacted(cause)) throw new Error(`Revision ${revision} was compacted.`, {cause});
      if (messageOf(cause).includes("future revision")) throw new Error(`This member has not reached revision ${revision}.`, {cause});
      throw cause;
    }
  }

  /**
   * A compaction keeps a key's last version, but not the revision that wrote it. So that this version's address stays
   * valid, it is read at the oldest revision, which a bisection finds without a quorum.
   * @param {string} revision
   */
  async #readVersion(revision) {
    try {
      return await this.#readAt(revision);
    } catch (error) {
      if (!isCompacted(error)) throw error;
      const {header} = await readRange({key: btoa(this.#key), keys_only: true}, this.#signal);
      let [compacted, kept] = [BigInt(revision), BigInt(header.revision)];
      while (compacted + 1n < kept) {
        const middle = (compacted + kept) / 2n;
        if (await this.#readAt(String(middle), {keys_only: true}).then(() => false, isCompacted)) compacted = middle;
        else kept = middle;
      }
      const kv = await this.#readAt(String(kept));
      if (!kv || BigInt(kv.mod_revision) > BigInt(revision)) throw error;
      return kv;
    }
  }

  /** @param {string} revision @param {KeyValue | undefined} newest The key's latest version, or its deletion. */
  async #show(revision, newest) {
    const {rev, diff} = this.#address;
    const kv = await this.#readVersion(revision);
    const change = await readChange(btoa(this.#key), kv?.mod_revision ?? revision, this.#signal);
    const other = diff ? await this.#readVersion(diff).catch((error) => isCompacted(error) ? null : Promise.reject(error)) : undefined;
    this.#signal.throwIfAborted();
    if (!kv) {
      this.#showNoValue(change ? note(`Deleted at revision ${revision}: `, stamp(change)) :
        note(rev ? `The key did not exist at revision ${rev}.` : "The key does not exist. If it was deleted, its history was compacted."));
      return this.#showVersions(newest, change?.kv);
    }
    this.#showFacts(kv, change, newest);
    this.#showValue(kv, other);
    return this.#showVersions(newest, kv, other ?? undefined);
  }

  /** @param {Partial<Address>} fields @param {string} label */
  #modeLink(fields, label, {current = false} = {}) {
    return link({...this.#address, ...fields}, {class: "button", "data-id": label, "aria-current": current && "true"}, label);
  }

  /** @param {Element[]} notes */
  #showNoValue(...notes) {
    update(byId("key-facts"), []);
    update(byId("key-modes"), this.#address.rev || this.#address.diff ? [this.#modeLink({rev: "", diff: ""}, "Latest")] : []);
    update(byId("key-value"), notes);
    byId("download").hidden = byId("history").hidden = true;
  }

  /** @param {KeyValue} kv @param {Change | undefined} change @param {KeyValue | undefined} latest */
  #showFacts(kv, change, latest) {
    const versions = latest?.create_revision === kv.create_revision ? ` of ${count(number(latest?.version))}` : ", since deleted";
    update(byId("key-facts"), Object.entries({
      Version: count(number(kv.version)) + versions,
      Revision: link({view: "keys", key: this.#key, rev: kv.mod_revision}, {title: "The address of this version"}, kv.mod_revision),
      Size: byteSize(valueBytes(kv).length),
      Written: stamp(change),
      ...(kv.lease && {Lease: leaseLink(kv.lease)}),
    }).map(([term, fact]) => make("div", {}, make("dt", {}, term), make("dd", {}, fact))));
  }

  /** @param {KeyValue} kv @param {KeyValue | null | undefined} other Null if it was compacted. */
  #showValue(kv, other) {
    const {rev, diff, raw} = this.#address;
    const json = indentJson(valueBytes(kv));
    const decoded = json ?? decodeKubernetes(valueBytes(kv));
    const modes = [this.#modeLink({diff: "", raw: ""}, "Value", {current: !diff && !(raw && decoded)})];
    if (decoded) modes.push(this.#modeLink({diff: "", raw: "1"}, "Raw", {current: !diff && Boolean(raw)}));
    if (diff || kv.version !== "1") {
      modes.push(this.#modeLink({rev: kv.mod_revision, diff: revisionBefore(kv.mod_revision), raw: ""}, "Difference", {current: Boolean(diff)}));
    }
    if (rev) modes.push(this.#modeLink({rev: "", diff: ""}, "Latest"));
    update(byId("key-modes"), modes);
    byId("download").hidden = false;
    byId("download").onclick = () => downloadValue(kv);
    if (!diff) return update(byId("key-value"), [json && !raw ? jsonBlock(json) : textBlock((!raw && decoded) || valueBytes(kv))]);
    if (other === null) {
      return update(byId("key-value"), [note(`Revision ${diff} was compacted, so there is nothing to compare with. Choose Value to see this version.`)]);
    }
    const [older, newer] = BigInt(diff) < BigInt(kv.mod_revision) ? [other, kv] : [kv, other];
    const [from, to] = [older, newer].map((each) => each ? `version ${each.version} (revision ${each.mod_revision})` : `no key (revision ${diff})`);
    return update(byId("key-value"), [note(`From ${from} to ${to}`), diffBlock(valueBytes(older), valueBytes(newer), {raw: Boolean(raw)})]);
  }

  /**
   * The list starts at `newest`, unless it would then lack `selected`. Both may be deletions.
   * @param {KeyValue | undefined} newest @param {KeyValue} [selected] @param {KeyValue} [compared] @returns {Promise<void>}
   */
  async #showVersions(newest, selected, compared) {
    const listing = ++this.#listings;
    const {entries = [], more = false, failure = ""} = newest ? await readKeyHistory(newest, this.#versionsWanted, this.#signal) : {};
    if (this.#signal.aborted || listing !== this.#listings) return;
    if (selected && selected !== newest && !entries.some(({kv}) => kv.mod_revision === selected.mod_revision)) {
      return this.#showVersions(selected, selected, compared);
    }
    update(byId("versions"), entries.map((entry) => this.#versionRow(entry, selected, compared)));
    setText("versions-note", failure);
    byId("history").hidden = !newest;
    byId("older").hidden = !more;
    byId("older").onclick = () => {
      this.#versionsWanted = Math.max(VERSIONS_PER_PAGE, 2 * entries.length);
      this.#showVersions(newest, selected, compared);
    };
  }

  /** @param {HistoryEntry} entry @param {KeyValue} [selected] @param {KeyValue} [compared] */
  #versionRow({kv, change}, selected, compared) {
    const {version, mod_revision: rev} = kv;
    const isSelected = rev === selected?.mod_revision;
    const comparable = selected && !isSelected && !isDeletion(selected) && !isDeletion(kv);
    const compare = {"class": "button", "data-id": `compare ${rev}`, "aria-label": `Compare with version ${version}`,
      "aria-current": rev === compared?.mod_revision && "true"};
    return make("li", {},
      link({...this.#address, rev, diff: ""}, {"data-id": rev, "aria-current": isSelected && "true"},
        isDeletion(kv) ? make("b", {class: "deleted"}, "Deleted") : make("b", {}, `Version ${version}`),
        make("span", {class: "note"}, `revision ${rev}`), stamp(change)),
      comparable ? link({...this.#address, rev: selected.mod_revision, diff: rev}, compare, "Compare") : null);
  }
}

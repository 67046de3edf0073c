// The key browser: one level of keys, its live changes, and the selected key.

const BREADCRUMBS_SHOWN = 12;

/** @param {Bytes} prefix */
function breadcrumbs(prefix) {
  /** @type {Element[]} */
  const links = [];
  for (let level = prefix; level;) {
    const above = links.length + 1 < BREADCRUMBS_SHOWN ? levelAbove(level) : "";
    links.unshift(link({view: "keys", prefix: level}, {class: "bytes"}, displayBytes(level.slice(above.length))));
    level = above;
  }
  return [link({view: "keys"}, {}, "All keys"), ...links];
}

/**
 * Lists the key that is named exactly `prefix` even if it is deleted, so that a search leads to its history.
 * @param {Bytes} prefix @param {Bytes} from @param {AbortSignal} signal
 */
async function readLevelWithDeletedKey(prefix, from, signal) {
  const level = await readLevel(prefix, from, signal);
  if (from || level.entries[0]?.name === prefix || readableRanges(prefix)[0]?.start !== prefix) return level;
  const deletion = await findDeletion(btoa(prefix), level.revision, signal);
  if (deletion) level.entries.unshift({name: prefix, keys: 0, kv: deletion.kv});
  return level;
}

/** @param {KeyValue} kv */
function keySummary(kv) {
  if (isDeletion(kv)) return make("span", {class: "note deleted"}, `deleted at ${kv.mod_revision}`);
  return make("span", {class: "note"}, `${kv.lease ? "leased, " : ""}version ${count(number(kv.version))}`);
}

/** @param {Entry} entry @param {Address} address */
function entryItem({name, keys, kv}, {prefix = "", from, key}) {
  const target = kv ? {view: "keys", prefix, from, key: name} : {view: "keys", prefix: name};
  const attributes = {"class": kv ? "key" : "level", "data-id": btoa(name), "aria-current": kv && name === key && "true"};
  const summary = kv ? keySummary(kv) : make("span", {class: "note"}, countOf(keys, "key"));
  return make("li", {}, link(target, attributes, bytesLabel(name.slice(levelOf(prefix).length) || name), summary));
}

/**
 * What to do about a level without keys.
 * @param {Bytes} prefix @returns {Child[]}
 */
function noKeysAdvice(prefix) {
  if (readableRanges(prefix).length === 0) return [];  // permissionNote() says it.
  // To a user who may read only a part of it, a full store can look empty.
  if (!prefix) return mayReadAll("") ? ["Write a key, for example with ", make("code", {}, ctlCommand("put greeting hello")), "."] : [];
  const other = prefix.startsWith("/") ? prefix.slice(1) : `/${prefix}`;
  return ["A search matches the start of a key, and its case. Shorten it, or try ",
    ...(other ? [link({view: "keys", prefix: other}, {class: "bytes"}, displayBytes(other)), " or "] : []), link({view: "keys"}, {}, "all keys"), "."];
}

class KeyBrowser {
  /** @type {Address | null} */
  #address = null;
  /** @type {Level | null} */
  #level = null;
  /** @type {LiveChanges | null} */
  #changes = null;
  /** @type {Map<Bytes, Bytes>} The start of the previous page, by a page's start. A range cannot be read backwards cheaply. */
  #previousPages = new Map();

  /**
   * Keeps what the new address has in common with the last.
   * @param {Address} address @param {AbortSignal} signal
   */
  open(address, signal) {
    const {prefix = "", from = "", key} = address;
    const last = this.#address;
    if (prefix !== (last?.prefix ?? "")) this.close();
    if (from !== (last?.from ?? "")) this.#level = null;
    if (key !== last?.key) clearKeyDetails();
    this.#address = address;
    const changes = this.#changes ??= new LiveChanges(prefix);
    byId("browser").classList.toggle("has-key", Boolean(key));
    update(byId("breadcrumbs"), breadcrumbs(prefix));
    if (this.#level) this.#showLevel(this.#level, address);
    else setText("key-count", "Loading…");

    let opening = true;
    keepRefreshing(async () => {
      const isNewPage = !this.#level;
      if (!this.#level || changes.mayHaveChangedSince(this.#level.revision)) {
        this.#level = await readLevelWithDeletedKey(prefix, from, signal);
      }
      this.#showLevel(this.#level, address);
      if (isNewPage) byId("keys").scrollTop = 0;
      if (opening) this.#restoreFocus(key ?? (isNewPage ? last?.prefix : last?.key) ?? "");
      opening = false;
      changes.start(this.#level.revision);
      changes.show();
    }, {milliseconds: 1000, errorId: "keys-error", signal});

    if (!key) return;
    const details = new KeyDetails(address, key, signal);
    keepRefreshing(() => details.refresh(changes), {milliseconds: 1000, errorId: "key-error", signal});
  }

  close() {
    this.#changes?.stop();
    this.#address = this.#level = this.#changes = null;
    this.#previousPages.clear();
    for (const id of ["breadcrumbs", "keys", "key-count", "key-advice", "key-pages", "changes"]) byId(id).replaceChildren();
    clearKeyDetails();
  }

  /** @param {Level} level @param {Address} address */
  #showLevel({entries, next, total}, address) {
    const {prefix = "", from = ""} = address;
    if (next) this.#previousPages.set(next, from);
    setText("key-count", total ? countOf(total, "key") : `No keys${mayReadAll(prefix) ? "" : " that you may read"}`);
    update(byId("key-advice"), entries.length ? [] : [note(...noKeysAdvice(prefix))]);
    update(byId("keys"), entries.map((entry) => entryItem(entry, address)));
    update(byId("key-pages"), pageLinks({view: "keys", prefix, from}, {previous: this.#previousPages.get(from), next}));
  }

  /**
   * Following a link may remove or hide it. The keyboard then continues at the entry `name`, or at the first.
   * @param {Bytes} name
   */
  #restoreFocus(name) {
    if (document.activeElement !== document.body && document.activeElement?.getClientRects().length) return;
    const list = byId("keys");
    const entry = controlWithId(list, btoa(name)) ?? (this.#address?.key ? null : list.querySelector("a"));
    (entry?.offsetParent ? entry : byId("key-name")).focus();
  }
}

/**
 * The arrow keys, Home and End in the browser's lists, and between them and the search field.
 * @param {KeyboardEvent} event @returns {boolean} Whether the key had a meaning.
 */
function moveInKeyBrowser({key, target}) {
  if (!(target instanceof HTMLElement)) return false;
  /** @param {Element | null | undefined} item */
  const linkIn = (item) => item?.querySelector("a");
  const item = target.closest("#browser li");
  const inLevel = item?.parentElement === byId("keys");
  if (key === "ArrowLeft" && (target === document.body || target.closest("#browser"))) {
    const {prefix = "", from, key: selected} = parseAddress(location.hash);
    location.hash = formatAddress(selected && !inLevel ? {view: "keys", prefix, from} : {view: "keys", prefix: levelAbove(prefix)});
    return true;
  }
  if (key === "ArrowRight" && item) {
    if (inLevel && target.ariaCurrent) byId("key-name").focus();
    else target.click();
    return true;
  }
  /** @type {Record<string, HTMLElement | null | undefined>} */
  const destinations = item ? {
    ArrowDown: linkIn(item.nextElementSibling),
    ArrowUp: linkIn(item.previousElementSibling) ?? (inLevel ? byId("prefix") : null),
    Home: linkIn(item.parentElement),
    End: linkIn(item.parentElement?.lastElementChild),
  } : {ArrowDown: target.closest("#search, #views") && linkIn(byId("keys"))};
  destinations[key]?.focus();
  return Boolean(destinations[key]);
}

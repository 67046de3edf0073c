// What all views use to show and refresh themselves.

/** @param {string} id */
const byId = (id) => /** @type {HTMLElement} */ (document.getElementById(id));
/** @param {string} id */
const inputById = (id) => /** @type {HTMLInputElement} */ (byId(id));
/** @param {Child[]} children */
const note = (...children) => make("p", {class: "note"}, ...children);
/** @param {number} amount @param {string} noun */
const countOf = (amount, noun) => `${count(amount)} ${noun}${amount === 1 ? "" : "s"}`;

/**
 * A screen reader repeats an alert whenever its text is set, even to the same.
 * @param {string} id @param {string} text
 */
function setText(id, text) {
  if (byId(id).textContent !== text) byId(id).textContent = text;
}

/**
 * Keeps the children that are unchanged, so that a refresh does not clear the selection. If the focused element is
 * replaced, the focus goes to the one with the same `data-id`.
 * @param {Element} parent @param {Element[]} children
 */
function update(parent, children) {
  const focused = document.activeElement;
  children.forEach((child, i) => {
    const old = parent.children[i];
    if (!old) parent.append(child);
    else if (!old.isEqualNode(child)) old.replaceWith(child);
  });
  while (parent.children.length > children.length) parent.lastElementChild?.remove();
  const id = focused?.getAttribute("data-id");
  if (id && !focused?.isConnected) controlWithId(parent, id)?.focus({preventScroll: true});
}

/** @param {Element} parent @param {string} id @returns {HTMLElement | null} */
const controlWithId = (parent, id) => parent.querySelector(`[data-id="${CSS.escape(id)}"]`);

/** @param {number} milliseconds The shortest pause. */
async function pauseWhileHidden(milliseconds) {
  await new Promise((resolve) => setTimeout(resolve, milliseconds));
  if (document.hidden) await new Promise((resolve) => document.addEventListener("visibilitychange", resolve, {once: true}));
}

/**
 * Repeats `refresh` while the tab is visible, until `signal` is aborted, and shows its failure in the element `errorId`.
 * The pause grows with the time that a refresh takes: an open page must not become a load on the member.
 * @param {() => Promise<void>} refresh
 * @param {{milliseconds: number, errorId: string, signal: AbortSignal}} options
 */
async function keepRefreshing(refresh, {milliseconds, errorId, signal}) {
  setText(errorId, "");
  while (!signal.aborted) {
    const start = performance.now();
    const failure = await refresh().then(() => "", messageOf);
    if (signal.aborted) return;
    setText(errorId, failure);
    const retry = failure.includes("permission denied") ? 60000 : 3000;  // Each denial is a line in the audit log.
    await pauseWhileHidden(failure ? retry : clamp(5 * (performance.now() - start), milliseconds, 60000));
  }
}

/**
 * When and by whom a key was changed.
 * @param {Change | undefined} change
 */
function stamp(change) {
  return make("span", {class: "stamp"}, change?.unix_ms ? timeText(change.unix_ms) : "Time unknown",
    change?.lease_expiry ? ", by lease expiry" : null, ...(change?.user ? [", by ", bytesLabel(atob(change.user))] : []));
}

/**
 * A command for this page's cluster, whichever one the reader's shell selects.
 * @param {string} words Quoted for a shell.
 */
function ctlCommand(words) {
  const url = /^[\w.:/-]+$/.test(location.origin) ? location.origin : `'${location.origin.replaceAll("'", "'\\''")}'`;
  return `cairnctl --endpoints=${url} ${words}`;
}

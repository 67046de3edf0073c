// The keys that the user may read. A member rejects a range unless all of it is readable, so the page asks only for those parts.

// Both are kept with the token, because reading roles needs a quorum.
const USER = "cairn-user";
const READABLE = "cairn-readable";
const RIGHTS = "cairn:right:";  // A permission for one key with this prefix grants a right, such as that of the person on call.

/**
 * The readable parts of a prefix: sorted, and apart from each other.
 * @param {Bytes} prefix
 */
const readableRanges = (prefix) => clipRanges(JSON.parse(sessionStorage.getItem(READABLE) ?? "null") ?? [prefixRange("")], prefixRange(prefix));

/** @param {Bytes} prefix */
function mayReadAll(prefix) {
  const [first] = readableRanges(prefix);
  const {start, end} = prefixRange(prefix);
  return first?.start === start && first.end === end;
}

/** @param {Bytes} prefix */
function permissionNote(prefix) {
  if (mayReadAll(prefix)) return "";
  if (readableRanges(prefix).length) return "You see only what your roles may read.";
  return `Your roles may not read any key${prefix ? " with this prefix" : ""}. Log in as another user, or ask root for a role: ` +
    ctlCommand("user grant-role USER ROLE");
}

/** @param {Permission[]} permissions */
function mergeReadPermissions(permissions) {
  const onKeys = permissions.filter(({key = "", range_end}) => range_end || !atob(key).startsWith(RIGHTS));
  const ranges = onKeys.filter(({permType}) => permType !== "WRITE").map(({key = "", range_end = ""}) => {
    const [start, end] = [atob(key), atob(range_end)];
    return {start, end: end === "\0" ? AFTER_ALL_KEYS : end || `${start}\0`};
  });
  /** @type {KeyRange[]} */
  const merged = [];
  for (const range of ranges.sort((a, b) => a.start < b.start ? -1 : 1)) {
    const last = merged.at(-1);
    if (!last || last.end < range.start) merged.push(range);
    else if (last.end < range.end) last.end = range.end;
  }
  return merged;
}

/** @param {string} name */
async function readPermissions(name) {
  if (!(await call("auth/status", {})).enabled) return [prefixRange("")];
  const {roles = []} = await call("auth/user/get", {name});
  if (roles.includes("root")) return [prefixRange("")];
  const responses = await Promise.all(roles.map((role) => call("auth/role/get", {role})));
  return mergeReadPermissions(responses.flatMap(({perm = []}) => perm));
}

/** Returns whether they have changed. After a failure the known ones stay; the member checks each read in any case. */
async function refreshPermissions() {
  const name = sessionStorage.getItem(USER);
  const ranges = name && await readPermissions(name).then(JSON.stringify, () => null);
  if (!ranges || name !== sessionStorage.getItem(USER) || ranges === sessionStorage.getItem(READABLE)) return false;
  sessionStorage.setItem(READABLE, ranges);
  return true;
}

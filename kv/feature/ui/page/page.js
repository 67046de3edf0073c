// Navigation, login and the polling of the status.

const SEARCH_DELAY_MILLISECONDS = 250;
const NO_PASSWORD_ADVICE = "Check the name and the password. A user who has only a certificate cannot log in here; " +
  `root can add one with a password: ${ctlCommand("user add admin")} && ${ctlCommand("user grant-role admin root")}`;

const keyBrowser = new KeyBrowser();
let openView = new AbortController();
let searchTimer = 0;
/** @type {Date | null} Null until the member has accepted a request of this user. */
let lastUpdate = null;
/** @type {MemberReport[]} */
let otherMembers = [];
let shownStore = "";  // The cluster and the data directory of the member, as last reported.

function showAddress() {
  const address = parseAddress(location.hash);
  const {view, prefix = ""} = address;
  clearTimeout(searchTimer);
  openView.abort();
  openView = new AbortController();
  const {signal} = openView;
  if (document.body.dataset.view !== view) scrollTo(0, 0);
  document.body.dataset.view = view;
  for (const each of VIEWS) byId(`${each}-view`).hidden = each !== view;
  for (const tab of byId("views").querySelectorAll("a")) tab.ariaCurrent = tab.hash === `#${view}` ? "page" : null;
  byId("search").hidden = view === "status" || view === "usage";
  if (fromTyped(inputById("prefix").value) !== prefix) inputById("prefix").value = toTyped(prefix);
  setText("permission-note", permissionNote(prefix));
  showTitle();
  showOtherMembers();
  showTable("lease", {rows: [], links: [], title: "Loading…"});
  showTable("lock", {rows: [], links: [], title: "Loading…"});
  if (view !== "keys" || !lastUpdate) keyBrowser.close();
  if (!lastUpdate) return;
  if (view === "keys") keyBrowser.open(address, signal);
  if (view === "leases") keepRefreshing(() => refreshLeases(address, signal), {milliseconds: 3000, errorId: "lease-error", signal});
  if (view === "locks") keepRefreshing(() => refreshLocks(address, signal), {milliseconds: 2000, errorId: "lock-error", signal});
}

// The host comes first, because a narrow tab shows only the start, and clusters founded with the same flags have the same ID.
function showTitle() {
  const {view, key, prefix} = parseAddress(location.hash);
  const place = toTyped((key ?? prefix ?? "").slice(0, KEY_BYTES_SHOWN)) || (view !== "status" && view[0].toUpperCase() + view.slice(1));
  document.title = [location.host, place, byId("state").textContent, byId("cluster-name").textContent, "cairn"].filter(Boolean).join(" · ");
}

// Links to the same address on the other members. Each advertises its own URLs, so other schemes than HTTP's are left out.
// A member that did not respond gets no link, but is named: it may be running if this one is cut off.
function showOtherMembers() {
  const fragment = formatAddress(parseAddress(location.hash));
  /** @param {MemberReport} report */
  const urlsOf = (report) => (report.member.clientURLs ?? []).filter((url) => /^https?:\/\//.test(url));
  const [running, silent] = [true, false].map((responded) => otherMembers.filter((report) => Boolean(report.version) === responded));
  update(byId("other-members"), running.flatMap((report) => urlsOf(report).map((url) =>
    make("a", {class: "button", href: `${url.replace(/\/$/, "")}/ui${fragment}`}, make("b", {}, nameOf(report)), ` ${url}`))));
  const names = silent.map((report) => [nameOf(report), ...urlsOf(report)].join(" ")).join(", ");
  setText("silent-members", names && `Down, or cut off from this member: ${names}`);
  setText("failover-title", running.length ? "Continue on another member" : "No other member is known to run");
}

// One search makes one entry in the browser's history, however many characters are typed.
function search() {
  const fragment = formatAddress({view: parseAddress(location.hash).view, prefix: fromTyped(inputById("prefix").value)});
  if (history.state === "search") history.replaceState("search", "", fragment);
  else if (fragment !== location.hash) history.pushState("search", "", fragment);
  showAddress();
}

function logOut() {
  for (const item of [TOKEN, USER, READABLE]) sessionStorage.removeItem(item);
  lastUpdate = null;
  setText("cluster-name", "");
  showAddress();
  showSlowRequests([], "");
  clearUsage();
  byId("cluster").hidden = byId("logout").hidden = true;
}

// /metrics needs no login, and says whether one can succeed.
async function askForLogin() {
  logOut();
  const metrics = await fetch("/metrics", {signal: AbortSignal.timeout(5000)}).then((response) => response.text()).catch(() => "");
  if (sessionStorage.getItem(TOKEN)) return;
  if (byId("login").hidden) {
    byId("login").hidden = false;
    byId("user").focus();
  }
  const leaderless = /^etcd_server_has_leader 0/m.test(metrics);
  byId("failover").hidden = Boolean(metrics) && !leaderless;
  if (leaderless) {
    showVerdict("fail", "Critical", "This member has no leader",
      `A login needs a quorum. Try another member, or give a client certificate to ${ctlCommand("doctor")}`);
  } else {
    showVerdict("void", "Login required", "Log in to cairn", "Any user can see the status. Keys need read permission.");
  }
}

/** @param {string} failure */
function showNoStatus(failure) {
  const age = lastUpdate ? ` The data below is from ${lastUpdate.toLocaleTimeString()}.` : "";
  showVerdict("fail", "No data", "This member does not report its status", `${failure}.${age}`);
  byId("failover").hidden = false;
}

async function refreshStatus() {
  const token = sessionStorage.getItem(TOKEN);
  const response = await call("cairn/diagnose", {}).catch(messageOf);
  if (token !== sessionStorage.getItem(TOKEN)) return;
  byId("cluster").classList.toggle("stale", typeof response === "string");
  byId("logout").hidden = !token;
  setText("logout", `Log out ${sessionStorage.getItem(USER) ?? ""}`);
  if (typeof response === "string") return needsLogin(response) ? askForLogin() : showNoStatus(response);
  const isFirst = !lastUpdate;
  lastUpdate = new Date();
  byId("login").hidden = true;
  byId("cluster").hidden = false;
  const own = response.members.find(({member}) => member.ID === response.header.member_id);
  const {cluster_id, member_id} = response.header;
  setText("cluster-name", `cluster ${hexId(cluster_id)}, member ${own ? nameOf(own) : hexId(member_id)}`);
  otherMembers = response.members.filter((report) => report !== own);
  byId("failover").hidden = Boolean(own?.status?.leader);  // A member without a leader may be the one that is cut off.
  // A cluster that is created again has the same IDs and revisions, but other data.
  const store = `${cluster_id} ${own?.details?.incarnation}`;
  if (store !== shownStore && !isFirst) {
    keyBrowser.close();
    clearUsage();
  }
  if (store !== shownStore || isFirst) showAddress();
  shownStore = store;
  showOtherMembers();
  showOverview(response);
  showLoad(response);
  showQuotas(response);
  await refreshSlowRequests();
}

async function followPermissions() {
  if (!await refreshPermissions()) return;
  keyBrowser.close();
  showAddress();
}

/** @param {() => Promise<void>} action @param {number} milliseconds */
async function repeatWhileVisible(action, milliseconds) {
  try {
    await action();
  } finally {
    pauseWhileHidden(milliseconds).then(() => repeatWhileVisible(action, milliseconds));
  }
}

byId("login").onsubmit = async (event) => {
  event.preventDefault();
  const request = {name: inputById("user").value, password: inputById("password").value};
  inputById("password").value = byId("login-error").textContent = byId("login-advice").textContent = "";
  try {
    sessionStorage.setItem(TOKEN, (await call("auth/authenticate", request)).token);
    sessionStorage.setItem(USER, request.name);
    await followPermissions();
    await refreshStatus();
  } catch (error) {
    setText("login-error", messageOf(error));
    setText("login-advice", /authentication failed/.test(messageOf(error)) ? NO_PASSWORD_ADVICE : "");
  }
};
byId("logout").onclick = async () => {
  history.replaceState(null, "", formatAddress({view: parseAddress(location.hash).view}));  // The address may name a key.
  const logout = call("cairn/logout", {});  // It takes the token before the page forgets it.
  askForLogin();
  const ended = await logout.then((response) => response.ended, needsLogin);
  setText("login-advice", ended ? "" : "This page has forgotten your token, but members may accept it until it expires.");
};
byId("search").onsubmit = (event) => {
  event.preventDefault();
  search();
};
byId("prefix").oninput = () => {
  clearTimeout(searchTimer);
  searchTimer = setTimeout(search, SEARCH_DELAY_MILLISECONDS);
};
byId("measure").onsubmit = (event) => {
  event.preventDefault();
  measureSizes(fromTyped(inputById("below").value), Number(inputById("depth").value));
};
document.onkeydown = (event) => {
  if (event.ctrlKey || event.metaKey || event.altKey || !lastUpdate) return;
  if (event.key === "/" && !(event.target instanceof HTMLInputElement)) {
    event.preventDefault();
    if (byId("search").hidden) {
      history.pushState(null, "", "#keys");
      showAddress();
    }
    byId("prefix").focus();
  } else if (!byId("keys-view").hidden && !event.shiftKey && moveInKeyBrowser(event)) {
    event.preventDefault();
  }
};
window.onhashchange = showAddress;

setText("host", location.host);
showAddress();
// Polling without a token would fill the audit log with denials.
repeatWhileVisible(() => byId("login").hidden || sessionStorage.getItem(TOKEN) ? refreshStatus() : askForLogin(), 2000);
repeatWhileVisible(followPermissions, 5000);

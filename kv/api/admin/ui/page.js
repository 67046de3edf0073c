// Polling, login and the page's controls.

let keyBrowser = null;
let lastUpdate = null;

function logOut() {
  sessionStorage.removeItem(TOKEN);
  keyBrowser?.close();
  keyBrowser = lastUpdate = null;
  showSlowRequests([], "");
  clearUsage();
  byId("cluster").hidden = byId("logout").hidden = true;
}

// /metrics needs no login, and says whether one can succeed.
async function askForLogin() {
  logOut();
  const metrics = await fetch("/metrics", {signal: AbortSignal.timeout(5000)}).then((response) => response.text()).catch(() => "");
  if (sessionStorage.getItem(TOKEN)) return;
  byId("login").hidden = false;
  if (/^etcd_server_has_leader 0/m.test(metrics)) {
    showVerdict("fail", "Critical", "This member has no leader", "A login needs a quorum. Try another member, or cairnctl doctor with a client certificate.");
  } else {
    showVerdict("void", "Login required", "Log in to cairn", "Any user can see the status. Keys need read permission.");
  }
}

async function refreshStatus() {
  const token = sessionStorage.getItem(TOKEN);
  const response = await call("cairn/diagnose", {}).catch((error) => ({error}));
  if (token !== sessionStorage.getItem(TOKEN)) return;
  const {error} = response;
  byId("cluster").classList.toggle("stale", Boolean(error));
  byId("logout").hidden = !token;
  if (error && needsLogin(error)) return askForLogin();
  if (error) {
    const age = lastUpdate ? ` The figures below are from ${lastUpdate.toLocaleTimeString()}.` : "";
    return showVerdict("fail", "No data", "This member does not report its status", `${error.message}.${age}`);
  }
  lastUpdate = new Date();
  byId("login").hidden = true;
  byId("cluster").hidden = false;
  showOverview(response);
  showLoad(response);
  showQuotas(response);
  await refreshSlowRequests();
}

async function repeatWhileVisible(action, milliseconds) {
  try {
    if (!document.hidden) await action();
  } finally {
    setTimeout(repeatWhileVisible, milliseconds, action, milliseconds);
  }
}

byId("login").onsubmit = async (event) => {
  event.preventDefault();
  const request = {name: byId("user").value, password: byId("password").value};
  byId("password").value = byId("login-error").textContent = "";
  try {
    sessionStorage.setItem(TOKEN, (await call("auth/authenticate", request)).token);
    await refreshStatus();
  } catch (error) {
    byId("login-error").textContent = error.message;
  }
};
byId("logout").onclick = askForLogin;
byId("browse").onsubmit = (event) => {
  event.preventDefault();
  keyBrowser?.close();
  keyBrowser = new KeyBrowser(byId("prefix").value);
  keyBrowser.open();
};
byId("measure").onsubmit = (event) => {
  event.preventDefault();
  measureSizes(byId("below").value, Number(byId("depth").value));
};
byId("browser").onclick = (event) => {
  const key = event.target.closest("[data-key]")?.dataset.key;
  if (key) keyBrowser.select(key);
};
byId("next").onclick = () => keyBrowser.next();
byId("previous").onclick = () => keyBrowser.previous();

// Polling without a token would fill the audit log with denials.
repeatWhileVisible(() => byId("login").hidden || sessionStorage.getItem(TOKEN) ? refreshStatus() : askForLogin(), 2000);
repeatWhileVisible(() => keyBrowser?.refresh(), 1000);

// The slowest recent requests of this member.

const STAGES = ["queue", "fsync", "quorum", "apply", "read", "other"];

// Only root and users on call may list them. Asking again would fill the audit log with denials.
/** @type {string | null | undefined} */
let tokenWithoutRoot;

/** @param {SlowRequest} request */
function slowRequestRow(request) {
  const micros = STAGES.map((stage) => number(request[`${stage}_micros`]));
  const longest = micros.indexOf(Math.max(...micros));
  return make("tr", {title: request.trace_id && `Trace ${request.trace_id}`},
    make("td", {}, new Date(number(request.start_unix_micros) / 1000).toLocaleTimeString()),
    make("td", {}, request.method.split("/")[1], request.code === "OK" ? null : make("span", {class: "error"}, `\n${request.code}`)),
    make("td", {class: "bytes"}, displayField(request.key)),
    make("th", {class: "number"}, duration(number(request.total_micros))),
    ...micros.map((each, i) => make("td", {class: i === longest ? "number longest" : "number"}, each ? duration(each) : "–")),
    make("td", {class: "number"}, byteSize(number(request.response_bytes))),
    make("td", {class: "mono"}, request.client ?? "", make("div", {}, displayField(request.user))));
}

/** @param {SlowRequest[]} requests @param {string} note */
function showSlowRequests(requests, note) {
  update(byId("slow"), requests.map(slowRequestRow));
  byId("slow-table").hidden = requests.length === 0;
  byId("slow-note").textContent = note;
}

async function refreshSlowRequests() {
  const token = sessionStorage.getItem(TOKEN);
  if (token === tokenWithoutRoot) return;
  /** @type {{requests?: SlowRequest[], error?: string}} */
  const {requests = [], error} = await call("cairn/slow-requests", {}).catch((failure) => ({error: failure.message}));
  if (token !== sessionStorage.getItem(TOKEN)) return;
  if (error?.includes("permission denied")) {
    tokenWithoutRoot = token;
    return showSlowRequests([], "Listing slow requests needs the root role or the on-call right.");
  }
  showSlowRequests(requests, error ?? `${requests.length ? "The slowest" : "None"} on this member in the last ten minutes.`);
}

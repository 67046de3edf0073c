// Calls to this member's JSON gateway, which checks permissions. It omits zero fields and sends 64-bit integers as strings.

const byId = (id) => document.getElementById(id);
const number = (field) => Number(field ?? 0);
const hexId = (field) => BigInt(field ?? 0).toString(16);

// The token survives a reload, because a new login needs a quorum.
const TOKEN = "cairn-token";

const needsLogin = (error) => /user name is empty|invalid auth token|revision of auth store is old/.test(error.message);

async function post(path, request, signal) {
  const token = sessionStorage.getItem(TOKEN);
  const headers = token ? {Authorization: token} : {};
  const response = await fetch(`/v3/${path}`, {method: "POST", body: JSON.stringify(request), headers, signal});
  if (response.ok) return response;
  const failure = await response.json().catch(() => null);
  if (!failure && response.status === 404) throw new Error("This page needs the JSON gateway: see --enable-grpc-gateway");
  throw new Error(failure?.message ?? failure?.error?.message ?? `HTTP status ${response.status}`);
}

async function call(path, request) {
  return (await post(path, request, AbortSignal.timeout(10000))).json();
}

// Yields the responses of a streaming call.
async function* stream(path, request, signal) {
  const reader = (await post(path, request, signal)).body.pipeThrough(new TextDecoderStream()).getReader();
  let partial = "";
  for (let chunk = await reader.read(); !chunk.done; chunk = await reader.read()) {
    const lines = chunk.value.split("\n");
    lines[0] = partial + lines[0];
    partial = lines.pop();
    for (const line of lines) {
      const {result, error} = JSON.parse(line);
      if (error) throw new Error(error.message);
      yield result;
    }
  }
}

// Keeps the children that are unchanged, so that a refresh does not clear the selection or the focus.
function update(parent, children) {
  children.forEach((child, i) => {
    const old = parent.children[i];
    if (!old) parent.append(child);
    else if (!old.isEqualNode(child)) old.replaceWith(child);
  });
  while (parent.children.length > children.length) parent.lastElementChild.remove();
}

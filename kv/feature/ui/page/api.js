// Calls to this member's JSON gateway, which checks permissions.

/** @param {Int64 | number | undefined} field */
const number = (field) => Number(field ?? 0);
/** @param {Int64 | undefined} field */
const hexId = (field) => BigInt(field ?? 0).toString(16);

// The token survives a reload, because a new login needs a quorum.
const TOKEN = "cairn-token";

/** @param {unknown} error */
const messageOf = (error) => error instanceof Error ? error.message : String(error);
/** @param {unknown} error */
const needsLogin = (error) => /user name is empty|invalid auth token|revision of auth store is old/.test(messageOf(error));
/** @param {unknown} error */
const isCompacted = (error) => messageOf(error).includes("compacted");

/** @param {keyof Responses | "watch"} path @param {object[]} requests @param {AbortSignal} signal */
async function post(path, requests, signal) {
  const token = sessionStorage.getItem(TOKEN);
  const body = requests.map((request) => JSON.stringify(request)).join("\n");
  const response = await fetch(`/v3/${path}`, {method: "POST", body, headers: token ? {Authorization: token} : {}, signal})
    .catch((cause) => Promise.reject(new Error(`No response from ${location.host}`, {cause})));
  if (response.ok) return response;
  const failure = await response.json().catch(() => null);
  if (!failure && response.status === 404) throw new Error("This page needs the JSON gateway: see --enable-grpc-gateway");
  if (!failure && response.status === 403) throw new Error(`Add ${location.origin} to the member's --cors, or open the page at a client URL`);
  throw new Error(failure?.message ?? failure?.error?.message ?? `HTTP status ${response.status}`);
}

/**
 * Throws once `signal` is aborted, so that a view that was left makes no more calls and shows no late response.
 * @template {keyof Responses} Path
 * @param {Path} path @param {object} request @param {AbortSignal} [signal]
 * @returns {Promise<Responses[Path]>}
 */
async function call(path, request, signal) {
  signal?.throwIfAborted();
  const response = await (await post(path, [request], AbortSignal.timeout(10000))).json();
  signal?.throwIfAborted();
  return response;
}

/**
 * Reads are serializable, so they need no quorum.
 * @param {object} request @param {AbortSignal} signal
 */
const readRange = (request, signal) => call("kv/range", {...request, serializable: true}, signal);

/**
 * The change of a key at one revision, with its time and user. Undefined if there was none, or it is compacted.
 * @param {Base64} key @param {Int64} revision @param {AbortSignal} signal
 */
async function readChange(key, revision, signal) {
  const request = {key, first_revision: revision, first_change: 0, last_revision: revision, keys_only: true, serializable: true};
  try {
    for (;;) {
      const page = await call("cairn/history/changes", request, signal);
      if (page.changes || !page.next_change) return page.changes?.at(-1);
      request.first_change = page.next_change;
    }
  } catch (error) {
    if (isCompacted(error)) return undefined;
    throw error;
  }
}

/**
 * Creates several watches on one stream.
 * @param {object[]} requests @param {AbortSignal} signal
 * @returns {AsyncGenerator<WatchResponse>}
 */
async function* watch(requests, signal) {
  const {body} = await post("watch", requests.map((request) => ({create_request: request})), signal);
  if (!body) return;
  const reader = body.pipeThrough(new TextDecoderStream()).getReader();
  let partial = "";
  for (let chunk = await reader.read(); !chunk.done; chunk = await reader.read()) {
    const lines = chunk.value.split("\n");
    lines[0] = partial + lines[0];
    partial = lines.pop() ?? "";
    for (const line of lines) {
      const {result, error} = JSON.parse(line);
      if (error) throw new Error(error.message);
      yield result;
    }
  }
}

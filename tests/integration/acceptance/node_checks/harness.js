// What the checks of npm's etcd3 are given: clients, keys of their own, and waits that end.
'use strict';

const assert = require('assert');
const fs = require('fs');
const path = require('path');

const options = JSON.parse(process.argv[2]);
const etcd3 = require(require.resolve('etcd3', { paths: [path.resolve(options.modules)] }));

const url = address => `${options.tls ? 'https' : 'http'}://${address}`;

// A new client. options.tls is null, or the paths of a CA file, a certificate and its key; then it also logs in.
function connect(settings) {
  if (!options.tls) return new etcd3.Etcd3(settings);
  const [rootCertificate, certChain, privateKey] = options.tls.map(file => fs.readFileSync(file));
  const [username, password] = options.login;
  // grpc-js sends the host as the TLS server name, and Node.js rejects an IP address there.
  const hosts = [settings.hosts].flat().map(host => host.replace('127.0.0.1', 'localhost'));
  return new etcd3.Etcd3({ auth: { username, password }, ...settings, hosts, credentials: { rootCertificate, certChain, privateKey } });
}

const EVENT_MS = 20000;

const checks = [];  // In the order of the files.
function check(sentence, ...rest) {
  checks.push({ sentence, needs: rest.slice(0, -1), run: rest[rest.length - 1] });
}

// What every check is given: keys of its own, and a list of what has to be ended.
class Context {
  constructor(number) {
    this.prefix = `c${String(number).padStart(3, '0')}/`;
    this.client = clients.all;
    this.ends = [];
  }

  key(name) {
    return this.prefix + name;
  }

  async names() {
    return (await this.client.getAll().prefix(this.prefix).keys()).map(key => key.slice(this.prefix.length));
  }

  async revision() {
    return Number((await this.client.get(this.key('nothing')).exec()).header.revision);
  }

  async put(name, value) {
    return Number((await this.client.put(this.key(name)).value(value)).header.revision);
  }

  // A watch of `builder`, and its events as they come; with `create`, it is there when this resolves.
  async watch(builder, { create = true } = {}) {
    await catchUp();
    const watcher = builder.watcher();
    const seen = { watcher, events: [], responses: [], errors: [] };
    watcher.on('data', response => {
      seen.responses.push(response);
      seen.events.push(...response.events);
    });
    watcher.on('error', error => seen.errors.push(error));
    this.ends.push(() => (seen.errors.length ? null : watcher.cancel()));
    if (create) await within(new Promise(resolve => watcher.once('connected', resolve)), 'the watch to be created');
    return seen;
  }

  // A lease; it ends with the check, so that its keys do not go in the middle of another.
  lease(ttl, more) {
    const lease = this.client.lease(ttl, more);
    lease.on('lost', () => undefined);
    this.ends.push(() => lease.revoke());
    return lease;
  }

  async end() {
    for (const end of this.ends.reverse()) await within(Promise.resolve(end()), 'the end of what the check began').catch(() => undefined);
  }
}

const clients = {
  all: connect({ hosts: options.nodes }),
  each: options.nodes.map(hosts => connect({ hosts })),
};

// Resolves when every member has applied all that was acknowledged. `clients.all` sends each request to any member, and
// a watch, a status and a member list are served from what that member has applied.
const catchUp = () => Promise.all(clients.each.map(client => client.get('any').exec()));

function within(promise, what, ms = EVENT_MS) {
  let timer;
  const late = new Promise((_, reject) => {
    timer = setTimeout(() => reject(new Error(`waited ${ms} ms for ${what}`)), ms);
  });
  return Promise.race([promise, late]).finally(() => clearTimeout(timer));
}

// Polls until the condition holds. `what` is a text, or a function that says at the end what was seen.
async function until(condition, what, ms = EVENT_MS) {
  const deadline = Date.now() + ms;
  for (;;) {
    const found = await condition();
    if (found) return found;
    if (Date.now() > deadline) throw new Error(`waited ${ms} ms for ${typeof what === 'function' ? what() : what}`);
    await new Promise(resolve => setTimeout(resolve, 30));
  }
}

// [kind, key, value] of what a watch has seen, once there are so many.
async function events(seen, count) {
  await until(() => seen.events.length >= count || seen.errors.length, () => `${count} events; there are ${seen.events.length}`);
  if (seen.errors.length) throw seen.errors[0];
  return seen.events.map(event => [event.type, event.kv.key.toString(), event.kv.value.toString()]);
}

// The error with which a promise is refused: of that class, with that text.
async function refused(promise, kind, text) {
  let found;
  try {
    found = await promise;
  } catch (error) {
    assert.ok(error instanceof kind, `it is refused with ${error.constructor.name}: ${error.message}`);
    assert.ok(error.message.includes(text), `it is refused with: ${error.message}`);
    return;
  }
  throw new Error(`it is not refused: ${JSON.stringify(found)}`);
}

const equal = assert.deepStrictEqual;

module.exports = { Context, catchUp, check, checks, clients, connect, equal, etcd3, events, options, refused, until, url, within };

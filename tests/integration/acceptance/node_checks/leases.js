// Leases; and locks and elections, which are recipes of the client, on leases, transactions and watches.
'use strict';

const assert = require('assert');

const { check, clients, connect, equal, etcd3, events, options, refused, until, within } = require('./harness');

// --- leases ---

check('a lease is granted, and puts keys that know it', 'lease', async t => {
  const lease = t.lease(60);
  const id = await lease.grant();
  await lease.put(t.key('a')).value('1');
  equal((await t.client.get(t.key('a')).exec()).kvs[0].lease, id);
  const info = await t.client.leaseClient.leaseTimeToLive({ ID: id, keys: true });
  equal([info.ID, info.grantedTTL, info.keys.map(String)], [id, '60', [t.key('a')]]);
  assert.ok(Number(info.TTL) >= 50 && Number(info.TTL) <= 60, `${info.TTL} s remain`);
});

check('a revoked lease takes its keys with it, in one response of a watch', 'lease', async t => {
  const lease = t.lease(60);
  for (const name of 'ab') await lease.put(t.key(name)).value('1');
  const now = await t.revision();
  const seen = await t.watch(t.client.watch().prefix(t.prefix).startRevision(String(now + 1)));
  await lease.revoke();
  await events(seen, 2);
  equal(seen.responses.map(response => response.events.map(event => event.type)), [['Delete', 'Delete']]);
  equal([lease.revoked(), await t.names()], [true, []]);
});

check('a lease keeps itself alive far beyond its time to live', 'lease', async t => {
  const lease = t.lease(2);
  const renewals = [];
  const began = Date.now();
  lease.on('keepaliveSucceeded', response => renewals.push(response));
  await lease.put(t.key('a')).value('1');
  // Every third of the time to live.
  await until(() => renewals.length >= 7, 'seven renewals');
  assert.ok(Date.now() - began > 3500, 'it was no longer than the lease would have lived anyway');
  equal([new Set(renewals.map(response => response.TTL)), await t.client.get(t.key('a'))], [new Set(['2']), '1']);
});

check('a lease that is not kept alive expires, not before its time, and takes its keys with it', 'lease', async t => {
  const seen = await t.watch(t.client.watch().key(t.key('a')));
  const began = Date.now();
  const lease = t.lease(2, { autoKeepAlive: false });
  await lease.put(t.key('a')).value('1');
  equal((await events(seen, 2)).map(event => event[0]), ['Put', 'Delete']);
  assert.ok(Date.now() - began >= 2000, 'it expired early');
});

check('keepaliveOnce sets the time back; of a lease that is gone it fails', 'lease', async t => {
  const lease = t.lease(60, { autoKeepAlive: false });
  equal((await within(lease.keepaliveOnce(), 'the answer')).TTL, '60');
  await t.client.leaseClient.leaseRevoke({ ID: await lease.grant() });
  await refused(within(lease.keepaliveOnce(), 'the answer'), etcd3.EtcdLeaseInvalidError, 'is expired or revoked');
});

check('a lease that was revoked by another is lost', 'lease', async t => {
  const lease = t.lease(2);
  const lost = new Promise(resolve => lease.on('lost', resolve));
  await t.client.leaseClient.leaseRevoke({ ID: await lease.grant() });
  assert.ok((await within(lost, 'the loss')) instanceof etcd3.EtcdLeaseInvalidError);
  equal(lease.revoked(), true);
});

check('a put on a lease that is gone is refused, and the lease lost', 'lease', async t => {
  const lease = t.lease(60, { autoKeepAlive: false });
  await t.client.leaseClient.leaseRevoke({ ID: await lease.grant() });
  await refused(lease.put(t.key('a')).value('1').exec(), etcd3.EtcdLeaseInvalidError, 'etcdserver: requested lease not found');
  equal(lease.revoked(), true);
});

check('ignoreLease keeps the lease of a key; a put without it does not', 'lease', async t => {
  const id = await t.lease(60).grant();
  const lease = async () => (await t.client.get(t.key('a')).exec()).kvs[0].lease;
  await t.client.put(t.key('a')).value('1').lease(id);
  await t.client.put(t.key('a')).value('2').ignoreLease();
  equal(await lease(), id);
  await t.client.put(t.key('a')).value('3');
  equal(await lease(), '0');
});

check('leases are listed', 'lease', async t => {
  const id = await t.lease(60).grant();
  const client = clients.each[0];
  await until(async () => (await client.leaseClient.leaseLeases()).leases.some(lease => lease.ID === id), 'the lease');
});

// --- lock and election ---

check('a lock is held by one; the next gets it when it is released', 'lease', async t => {
  const first = clients.each[0].lock(t.key('l'));
  const second = clients.each[1].lock(t.key('l'));
  await first.acquire();
  await refused(second.acquire(), etcd3.EtcdLockFailedError, 'Failed to acquire a lock');
  await first.release();
  await second.acquire();
  await second.release();
  equal(await t.names(), []);
});

check('a lock is held while a function runs', 'lease', async t => {
  equal(await t.client.lock(t.key('l')).do(async () => (await t.names()).join()), 'l');
  equal(await t.names(), []);
});

check('a lock of a client that is gone is free when its lease ends', 'lease', async t => {
  const gone = connect({ hosts: options.nodes });
  const held = await gone.lock(t.key('l')).ttl(2).acquire();
  held.lease.release();  // No more keep alive; as if the program had ended.
  gone.close();
  const next = t.client.lock(t.key('l'));
  await until(() => next.acquire().then(() => true, error => {
    if (!(error instanceof etcd3.EtcdLockFailedError)) throw error;
    return false;
  }), 'the lock');
  await next.release();
});

check('a campaign is elected when it is alone, and its value is the leader', 'lease', async t => {
  const election = t.client.election(t.key('e'), 60);
  const first = election.campaign('one');
  t.ends.push(() => first.resign());
  await within(first.wait(), 'the election');
  equal([await election.leader(), await t.client.election(t.key('none')).leader()], ['one', undefined]);
});

check('a second campaign waits, and is elected when the first resigns', 'lease', async t => {
  const election = t.client.election(t.key('e'), 60);
  const first = election.campaign('one');
  t.ends.push(() => first.resign());
  await within(first.wait(), 'the first election');
  const second = clients.each[1].election(t.key('e'), 60).campaign('two');
  t.ends.push(() => second.resign());
  let elected = false;
  const waited = second.wait().then(() => { elected = true; });
  await until(async () => (await t.client.getAll().prefix(`election/${t.key('e')}/`).count()) === 2, 'the second candidate');
  equal([elected, await election.leader()], [false, 'one']);
  await first.resign();
  await within(waited, 'the second election');
  equal(await election.leader(), 'two');
});

check('a leader proclaims another value, and no longer once it resigned', 'lease', async t => {
  const election = t.client.election(t.key('e'), 60);
  const leader = election.campaign('one');
  await within(leader.wait(), 'the election');
  await leader.proclaim('two');
  equal(await election.leader(), 'two');
  await leader.resign();
  await refused(leader.proclaim('three'), etcd3.NotCampaigningError, '');
  equal(await election.leader(), undefined);
});

check('an observer sees every leader and every value', 'lease', async t => {
  const election = t.client.election(t.key('e'), 60);
  const observer = await within(election.observe(), 'the observer');
  const seen = [];
  observer.on('change', value => seen.push(value));
  observer.on('error', error => seen.push(error.message));
  t.ends.push(() => observer.cancel());
  const first = election.campaign('one');
  await within(first.wait(), 'the election');
  await until(() => seen.includes('one'), 'the first leader');
  await first.proclaim('two');
  await until(() => seen.includes('two'), 'the new value');
  await first.resign();
  const second = clients.each[1].election(t.key('e'), 60).campaign('three');
  t.ends.push(() => second.resign());
  await within(second.wait(), 'the second election');
  await until(() => seen.includes('three'), 'the second leader');
  equal(seen.filter(value => value !== undefined), ['one', 'two', 'three']);
});

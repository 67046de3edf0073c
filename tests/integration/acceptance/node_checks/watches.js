// Watches and compaction.
'use strict';

const assert = require('assert');

const { check, clients, equal, etcd3, events, refused, until, within } = require('./harness');

check('a watch sees puts and deletes that come after it was created', async t => {
  // At one member: "from now on" is said of what the member has by then that is asked for the watch.
  await clients.each[0].put(t.key('a')).value('before');
  const seen = await t.watch(clients.each[0].watch().key(t.key('a')));
  await clients.each[1].put(t.key('a')).value('1');
  await clients.each[2].delete().key(t.key('a'));
  equal(await events(seen, 2), [['Put', t.key('a'), '1'], ['Delete', t.key('a'), '']]);
});

check('create resolves to a watch that emits put and delete', async t => {
  const watcher = await t.client.watch().prefix(t.prefix).create();
  t.ends.push(() => watcher.cancel());
  const emitted = [];
  watcher.on('put', kv => emitted.push(`put ${kv.value}`));
  watcher.on('delete', kv => emitted.push(`delete ${kv.key}`));
  await t.put('a', '1');
  await t.client.delete().key(t.key('a'));
  await until(() => emitted.length >= 2, 'two events');
  equal(emitted, ['put 1', `delete ${t.key('a')}`]);
});

check('a watch from a revision sees the history, then what follows', async t => {
  const first = await t.put('a', '1');
  await t.put('a', '2');
  const seen = await t.watch(t.client.watch().key(t.key('a')).startRevision(String(first)), { create: false });
  await events(seen, 2);
  await t.put('a', '3');
  equal((await events(seen, 3)).map(event => event[2]), ['1', '2', '3']);
});

check('a watch of a range sees what is in it, and nothing else', async t => {
  const seen = await t.watch(t.client.watch().inRange({ start: t.key('b'), end: t.key('d') }));
  for (const name of 'abcd') await t.put(name, name);
  await t.put('b', 'end');
  equal((await events(seen, 3)).map(event => event[2]), ['b', 'c', 'end']);
});

check('a watch of puts alone sees no deletes, and one of deletes no puts', async t => {
  const puts = await t.watch(t.client.watch().key(t.key('a')).only('put'));
  const deletes = await t.watch(t.client.watch().key(t.key('a')).only('delete'));
  await t.put('a', '1');
  await t.client.delete().key(t.key('a'));
  await t.put('a', '2');
  equal((await events(puts, 2)).map(event => event[0]), ['Put', 'Put']);
  equal((await events(deletes, 1)).map(event => event[0]), ['Delete']);
});

check('a watch shows what was there before when asked', async t => {
  const seen = await t.watch(t.client.watch().key(t.key('a')).withPreviousKV());
  await t.put('a', '1');
  await t.put('a', '2');
  await t.client.delete().key(t.key('a'));
  await events(seen, 3);
  equal(seen.events.map(event => event.prev_kv && event.prev_kv.value.toString()), [null, '1', '2']);
});

check('a watch gets the writes of a transaction in one response', async t => {
  const seen = await t.watch(t.client.watch().prefix(t.prefix));
  await t.client.if(t.key('a'), 'Version', '==', 0)
    .then(t.client.put(t.key('b')).value('1'), t.client.put(t.key('a')).value('2')).commit();
  await events(seen, 2);
  equal(seen.responses.map(response => response.events.map(event => event.kv.value.toString())), [['1', '2']]);
});

check('a cancelled watch ends, gets nothing more, and others go on', async t => {
  const one = await t.watch(t.client.watch().key(t.key('a')));
  const other = await t.watch(t.client.watch().key(t.key('a')));
  await within(one.watcher.cancel(), 'the end of the watch');
  await t.put('a', '1');
  await events(other, 1);
  equal(one.events, []);
});

check('fifty watches of one key see one put', async t => {
  const all = await Promise.all([...Array(50)].map(() => t.watch(t.client.watch().key(t.key('a')))));
  await t.put('a', '1');
  for (const seen of all) equal(await events(seen, 1), [['Put', t.key('a'), '1']]);
});

check('a watch in a namespace shows keys without the prefix', async t => {
  const space = t.client.namespace(t.key('space/'));
  const seen = await t.watch(space.watch().prefix(''));
  await space.put('a').value('1');
  equal(await events(seen, 1), [['Put', 'a', '1']]);
});

check('a watch remembers the last revision that it saw', async t => {
  const seen = await t.watch(t.client.watch().key(t.key('a')));
  const revision = await t.put('a', '1');
  await events(seen, 1);
  equal(seen.watcher.lastRevision(), String(revision + 1));
});

check('a watch from before the compaction is cancelled', async t => {
  const first = await t.put('a', '1');
  await t.client.kv.compact({ revision: String(await t.put('a', '2')) });
  const seen = await t.watch(t.client.watch().key(t.key('a')).startRevision(String(first)), { create: false });
  await until(() => seen.errors.length, () => `the refusal; there are ${seen.events.length} events`);
  assert.ok(seen.errors[0].message.startsWith('Watcher canceled'), seen.errors[0].message);
});

check('compact refuses older reads, and its own repetition', async t => {
  const first = await t.put('a', '1');
  const last = await t.put('a', '2');
  await t.client.kv.compact({ revision: String(last), physical: true });
  const text = 'etcdserver: mvcc: required revision has been compacted';
  await refused(t.client.get(t.key('a')).revision(first).exec(), etcd3.GRPCOutOfRangeError, text);
  await refused(t.client.kv.compact({ revision: String(last) }), etcd3.GRPCOutOfRangeError, text);
});

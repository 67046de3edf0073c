// put, get and delete.
'use strict';

const assert = require('assert');
const crypto = require('crypto');

const { check, clients, connect, equal, etcd3, options, refused, until } = require('./harness');

check('get of a missing key is null, and it does not exist', async t => {
  equal([await t.client.get(t.key('none')), await t.client.get(t.key('none')).exists()], [null, false]);
});

check('get gives what was put, as string, number, JSON and bytes', async t => {
  await t.client.put(t.key('a')).value('12');
  const get = () => t.client.get(t.key('a'));
  equal([await get().string(), await get().number(), await get().json(), await get().buffer(), await get().exists()],
    ['12', 12, 12, Buffer.from('12'), true]);
});

check('exec gives versions and revisions, as strings', async t => {
  const first = await t.put('a', '1');
  const last = await t.put('a', '2');
  const answer = await t.client.get(t.key('a')).exec();
  const kv = answer.kvs[0];
  equal([kv.create_revision, kv.mod_revision, kv.version, kv.lease, answer.count, answer.header.revision, answer.more],
    [String(first), String(last), '2', '0', '1', String(last), false]);
});

check('keys and values are any bytes, zeros too', async t => {
  const bytes = Buffer.from([...Array(256).keys()]);
  const key = Buffer.concat([Buffer.from(t.prefix), bytes]);
  await t.client.put(key).value(bytes.reverse());
  equal(await t.client.getAll().prefix(t.prefix).keyBuffers(), [key]);
  equal(await t.client.get(key).buffer(), bytes);
});

check('a value of 1 MiB comes back as it was', async t => {
  const value = crypto.randomBytes(1 << 20);
  await t.client.put(t.key('a')).value(value);
  assert.ok(value.equals(await t.client.get(t.key('a')).buffer()));
});

check('a value above 1.5 MiB is refused as too large', async t => {
  await refused(t.client.put(t.key('a')).value(Buffer.alloc(1600 << 10)).exec(), etcd3.GRPCInvalidArgumentError,
    'etcdserver: request is too large');
});

check('getAll of a prefix gives strings, keys, numbers and a count', async t => {
  for (const [name, value] of [['b', '2'], ['a', '1']]) await t.put(name, value);
  const all = () => t.client.getAll().prefix(t.prefix);
  equal(await all().strings(), { [t.key('a')]: '1', [t.key('b')]: '2' });
  equal([await all().keys(), await all().count()], [[t.key('a'), t.key('b')], 2]);
  equal(await all().numbers(), { [t.key('a')]: 1, [t.key('b')]: 2 });
});

check('getAll takes a limit, and exec says that there is more', async t => {
  for (const name of 'abc') await t.put(name, name);
  equal(await t.client.getAll().prefix(t.prefix).limit(2).keys(), [t.key('a'), t.key('b')]);
  const answer = await t.client.getAll().prefix(t.prefix).limit(2).exec();
  equal([answer.more, answer.count], [true, '3']);
});

check('getAll sorts by each field, up and down, and takes the limit of that order', async t => {
  for (const [name, value] of [['c', '-'], ['a', '-'], ['d', '2'], ['b', '-'], ['c', '-'], ['c', '-'], ['a', '-'], ['c', '3'], ['a', '4'],
    ['b', '1']]) await t.put(name, value);
  for (const [target, letters] of [['Key', 'abcd'], ['Create', 'cadb'], ['Version', 'dbac'], ['Mod', 'dcab'], ['Value', 'bdca']]) {
    for (const [order, expected] of [['Ascend', letters], ['Descend', [...letters].reverse().join('')]]) {
      const sorted = () => t.client.getAll().prefix(t.prefix).sort(target, order);
      const found = (await sorted().exec()).kvs.map(kv => kv.key.toString().slice(-1)).join('');
      equal([target, order, found], [target, order, expected]);
      equal((await sorted().limit(1).exec()).kvs.map(kv => kv.key.toString().slice(-1)), [expected[0]]);
    }
  }
});

check('getAll of a range is without its end', async t => {
  for (const name of 'abc') await t.put(name, name);
  equal(await t.client.getAll().inRange({ start: t.key('a'), end: t.key('c') }).keys(), [t.key('a'), t.key('b')]);
});

check('getAll filters by the revisions of creation and of modification, inclusively', async t => {
  const a = await t.put('a', '1');
  const b = await t.put('b', '1');
  const again = await t.put('a', '2');
  const all = () => t.client.getAll().prefix(t.prefix);
  equal(await all().minModRevision(again).keys(), [t.key('a')]);
  equal(await all().maxModRevision(b).keys(), [t.key('b')]);
  equal(await all().minCreateRevision(b).keys(), [t.key('b')]);
  equal(await all().maxCreateRevision(a).keys(), [t.key('a')]);
});

check('getAll of all has every key', async t => {
  await t.put('a', '1');
  const keys = await t.client.getAll().all().keys();
  assert.ok(keys.includes(t.key('a')) && keys.length === (await t.client.getAll().all().count()));
});

check('revision gives the value as it was; a future one is refused', async t => {
  const first = await t.put('a', 'old');
  await t.put('a', 'new');
  equal(await t.client.get(t.key('a')).revision(first), 'old');
  await refused(t.client.get(t.key('a')).revision(first + 1000000).exec(), etcd3.GRPCOutOfRangeError,
    'etcdserver: mvcc: required revision is a future revision');
});

check('serializable is answered by every member from what it has', async t => {
  await t.put('a', '1');
  for (const client of clients.each) {
    await until(async () => (await client.get(t.key('a')).serializable(true)) === '1', 'the key at every member');
  }
});

check('every member reads at once what another one acknowledged', async t => {
  for (const [number, writer] of clients.each.entries()) {
    await writer.put(t.key('a')).value(number);
    equal(await Promise.all(clients.each.map(reader => reader.get(t.key('a')).number())), [number, number, number]);
  }
});

check('a host that nobody listens at does not matter beside one that answers', async t => {
  const client = connect({ hosts: [options.unused, options.nodes[0]] });
  t.ends.push(() => client.close());
  for (const value of ['1', '2', '3', '4']) {
    await client.put(t.key('a')).value(value);
    equal(await client.get(t.key('a')), value);
  }
});

check('put gives the previous key when asked; touch keeps the value and raises the version', async t => {
  await t.put('a', 'old');
  equal((await t.client.put(t.key('a')).value('new').getPrevious()).value.toString(), 'old');
  await t.client.put(t.key('a')).touch();
  const kv = (await t.client.get(t.key('a')).exec()).kvs[0];
  equal([kv.value.toString(), kv.version], ['new', '3']);
});

check('put with an unknown lease is refused, and writes nothing', async t => {
  await refused(t.client.put(t.key('a')).value('1').lease('4711').exec(), etcd3.EtcdLeaseInvalidError,
    'etcdserver: requested lease not found');
  equal(await t.names(), []);
});

check('delete counts, and gives what it deleted when asked', async t => {
  for (const name of 'abc') await t.put(name, name);
  equal((await t.client.delete().key(t.key('a'))).deleted, '1');
  equal((await t.client.delete().key(t.key('a'))).deleted, '0');
  equal((await t.client.delete().prefix(t.prefix).getPrevious()).map(kv => kv.value.toString()), ['b', 'c']);
});

check('delete of a range is without its end', async t => {
  for (const name of 'abc') await t.put(name, name);
  equal((await t.client.delete().inRange({ start: t.key('a'), end: t.key('c') })).deleted, '2');
  equal(await t.names(), ['c']);
});

check('a namespace is a prefix that does not show', async t => {
  const space = t.client.namespace(t.key('space/'));
  await space.put('a').value('1');
  equal([await space.getAll().keys(), await t.names(), await space.get('a')], [['a'], ['space/a'], '1']);
});

// Members, status, alarms, snapshot; and users and roles, at a server of its own.
'use strict';

const assert = require('assert');
const crypto = require('crypto');

const { catchUp, check, clients, connect, equal, etcd3, options, refused, until, url, within } = require('./harness');

// --- the cluster ---

// Which of the nodes leads.
async function leading() {
  const statuses = await Promise.all(clients.each.map(client => client.maintenance.status()));
  return statuses.findIndex(status => status.header.member_id === status.leader);
}

async function members(t) {
  await catchUp();
  return (await t.client.cluster.memberList({})).members;
}

check('members are those that were started, with their client URLs', async t => {
  equal((await members(t)).map(member => member.clientURLs.join()).sort(), options.nodes.map(url).sort());
  equal((await members(t)).map(member => member.isLearner), [false, false, false]);
});

check('status names one leader at every member, a version of three numbers, and sizes', async () => {
  const statuses = await Promise.all(clients.each.map(client => client.maintenance.status()));
  const ids = new Set(statuses.map(status => status.header.member_id));
  equal([ids.size, new Set(statuses.map(status => status.leader)).size, ids.has(statuses[0].leader)], [3, 1, true]);
  for (const status of statuses) {
    assert.match(status.version, /^\d+\.\d+\.\d+$/);
    assert.ok(Number(status.dbSize) > 0 && Number(status.raftIndex) > 0 && Number(status.raftTerm) > 0);
  }
});

check('headers name the member that answered, and one cluster', async t => {
  const headers = await Promise.all(clients.each.map(async client => (await client.get(t.key('a')).exec()).header));
  equal([new Set(headers.map(header => header.member_id)).size, new Set(headers.map(header => header.cluster_id)).size], [3, 1]);
});

check('hash, defragment and the list of alarms answer', async () => {
  for (const client of clients.each) {
    equal(typeof (await client.maintenance.hash()).hash, 'number');
    await client.maintenance.defragment();
    equal((await client.maintenance.alarm({ action: etcd3.AlarmAction.Get, alarm: etcd3.AlarmType.None })).alarms, []);
  }
});

check('moveLeader makes another member lead, and is refused by who does not', async () => {
  const leader = await leading();
  const other = (leader + 1) % 3;
  const targetID = (await clients.each[other].maintenance.status()).header.member_id;
  await refused(clients.each[other].maintenance.moveLeader({ targetID }), etcd3.GRPCFailedPreconditionError, 'etcdserver: not leader');
  await clients.each[leader].maintenance.moveLeader({ targetID });
  await until(async () => (await clients.each[leader].maintenance.status()).leader === targetID, 'the new leader');
});

check('an alarm that was raised stops puts until it is disarmed', 'alarms', async t => {
  const memberID = (await members(t))[0].ID;
  const alarm = action => t.client.maintenance.alarm({ action, memberID, alarm: etcd3.AlarmType.Nospace });
  t.ends.push(() => alarm(etcd3.AlarmAction.Deactivate));
  equal((await alarm(etcd3.AlarmAction.Activate)).alarms, [{ memberID, alarm: 'Nospace' }]);
  await refused(t.client.put(t.key('a')).value('1').exec(), etcd3.GRPCResourceExhastedError,
    'etcdserver: mvcc: database space exceeded');
  equal((await alarm(etcd3.AlarmAction.Deactivate)).alarms, [{ memberID, alarm: 'Nospace' }]);
  await t.put('a', '2');
});

check('snapshot streams whole blocks and their SHA-256', 'snapshot', async t => {
  // snapshot() sends no token, so it needs the node that has auth disabled.
  const client = connect({ hosts: options.single, auth: undefined });
  t.ends.push(() => client.close());
  await client.put(t.key('a')).value('1');
  const stream = await client.maintenance.snapshot();
  const blobs = [];
  await within(new Promise((resolve, reject) => {
    stream.on('data', response => blobs.push(response.blob));
    stream.on('end', resolve);
    stream.on('error', reject);
  }), 'the end of the snapshot');
  const all = Buffer.concat(blobs);
  const [body, checksum] = [all.subarray(0, -32), all.subarray(-32)];
  equal([body.length > 0, body.length % 512], [true, 0]);
  equal(crypto.createHash('sha256').update(body).digest(), checksum);
});

// Members that have not been connected for some seconds are no cluster that could be changed. A change is asked of the leader: where
// another member answers, the leader may have it still before it, and drops the next one in silence. And by a client for each attempt:
// this one keeps away from a host that refused too often.
async function change(call) {
  let answer;
  await until(async () => {
    const client = connect({ hosts: options.nodes[await leading()] });
    try {
      answer = { value: await call(client.cluster) };
    } catch (error) {
      answer = { error };
    } finally {
      client.close();
    }
    return !(answer.error && answer.error.message.includes('unhealthy cluster'));
  }, 'a cluster that is connected');
  if (answer.error) throw answer.error;
  return answer.value;
}

check('a learner is added, listed, not promoted before it is in sync, and removed', 'members', async t => {
  const peerURLs = [url(options.unused)];
  const added = await change(cluster => cluster.memberAdd({ peerURLs, isLearner: true }));
  const { ID } = added.member;
  t.ends.push(() => change(cluster => cluster.memberRemove({ ID })).catch(() => undefined));
  equal([added.member.isLearner, added.members.length], [true, 4]);
  equal((await members(t)).filter(member => member.ID === ID).flatMap(member => member.peerURLs), peerURLs);
  await refused(change(cluster => cluster.memberPromote({ ID })), Error,
    'etcdserver: can only promote a learner member which is in sync with leader');
  equal((await change(cluster => cluster.memberRemove({ ID }))).members.length, 3);
});

check('a member that is not there is refused', 'members', async () => {
  await refused(change(cluster => cluster.memberRemove({ ID: '4711' })), etcd3.GRPCNotFoundError, 'etcdserver: member not found');
});

// --- users and roles ---

check('a user may do what a role was granted, and nothing else; then authentication is off again', 'auth', async t => {
  const open = connect({ hosts: options.single, auth: undefined });
  const login = (username, password) => {
    const client = connect({ hosts: options.single, auth: { username, password } });
    t.ends.push(() => client.close());
    return client;
  };
  t.ends.push(() => open.close());
  const role = await open.role('writer').create();
  await role.grant({ permission: 'Readwrite', range: open.range({ prefix: 'w/' }) });
  await (await open.user('alice').create('secret')).addRole('writer');
  await (await open.user('root').create('top')).addRole(await open.role('root').create());
  await open.auth.authEnable();
  const alice = login('alice', 'secret');
  await alice.put('w/a').value('1');
  equal(await alice.get('w/a'), '1');
  await refused(alice.put('x').value('1').exec(), etcd3.EtcdPermissionDeniedError, 'etcdserver: permission denied');
  // With a certificate, its common name is the user.
  if (options.tls) await refused(open.get('w/a').exec(), etcd3.EtcdPermissionDeniedError, 'etcdserver: permission denied');
  else await refused(open.get('w/a').exec(), etcd3.GRPCInvalidArgumentError, 'etcdserver: user name is empty');
  await refused(login('alice', 'wrong').get('w/a').exec(), etcd3.EtcdAuthenticationFailedError, 'authentication failed');
  const root = login('root', 'top');
  equal((await root.getUsers()).map(user => user.name), ['alice', 'root']);
  equal((await root.role('writer').permissions()).map(found => [found.permission, found.range.start.toString()]), [['Readwrite', 'w/']]);
  await refused(root.user('alice').create('x'), etcd3.EtcdUserExistsError, 'etcdserver: user name already exists');
  await refused(root.user('nobody').roles(), etcd3.EtcdUserNotFoundError, 'etcdserver: user name not found');
  await root.auth.authDisable();
  equal(await open.get('w/a'), '1');
});

// npm's etcd3, unchanged. Started by node_client.py, which has installed it and reads what is printed here: one JSON object a line,
// first all checks by their sentences, then what became of each.
//
//   node main.js '{"modules": DIRECTORY, "nodes": ["127.0.0.1:1", ...], "single": "127.0.0.1:2", "unused": "127.0.0.1:3"}'
'use strict';

const { Context, catchUp, checks, within } = require('./harness');

const CHECK_MS = 40000;

const FILES = ['keys', 'transactions', 'watches', 'leases', 'cluster'];
for (const file of FILES) require(`./${file}`);


const print = line => process.stdout.write(`${JSON.stringify(line)}\n`);

async function main() {
  let stray;  // What nobody waited for, and went wrong.
  process.on('unhandledRejection', error => { stray = error; });
  process.on('uncaughtException', error => { stray = error; });
  print({ checks: checks.map(({ sentence, needs }) => ({ sentence, needs })) });
  for (const [number, { sentence, run }] of checks.entries()) {
    const context = new Context(number);
    const began = Date.now();
    let error = null;
    stray = undefined;
    try {
      await within(catchUp(), 'the members to catch up');
      await within(run(context), 'the end of the check', CHECK_MS);
      if (stray) throw stray;
    } catch (caught) {
      const line = FILES.map(file => new RegExp(`\\b${file}\\.js:\\d+`).exec(caught.stack || '')).find(Boolean);
      error = `${line ? `${line[0]}: ` : ''}${caught.constructor.name}: ${caught.message}`;
    }
    await context.end();
    print({ sentence, error, seconds: (Date.now() - began) / 1000 });
  }
  process.stdout.write('', () => process.exit(0));  // Keep alives and watches would hold the program.
}

main();

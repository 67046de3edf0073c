// Makes calls with grpc-js on one connection. ProgramClient in ../interop.py describes the input and output.
const grpc = require('@grpc/grpc-js');
const readline = require('readline');

const client = new grpc.Client(process.argv[2], grpc.credentials.createInsecure(), {
  'grpc.max_receive_message_length': -1,
  'grpc.enable_http_proxy': 0,
});
const unchanged = (bytes) => bytes;

function start(id, path, request) {
  const metadata = new grpc.Metadata({waitForReady: true});
  const call = client.makeServerStreamRequest(path, unchanged, unchanged, request, metadata, {deadline: Date.now() + 60000});
  call.on('data', (message) => console.log(`${id} message ${message.toString('base64')}`));
  call.on('error', () => {});  // 'status' reports it.
  call.on('status', (status) => setImmediate(() => console.log(`${id} ${status.code} ${status.details}`)));
}

readline.createInterface({input: process.stdin}).on('close', () => process.exit()).on('line', (line) => {
  const [id, path, copies, encoded] = line.split(' ');
  const request = Buffer.from(encoded, 'base64');
  for (let i = 0; i < Number(copies); i++) start(id, path, request);
});

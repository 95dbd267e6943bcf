// npm's etcd3, on grpc-js, in the table of faults. clients.py describes its arguments and lines.
const readline = require('node:readline');
const {Etcd3} = require('etcd3');

const DEADLINE_MS = 5000;
const hosts = process.argv[2].split(',');

// The library picks a host at random, so it sees the others only when the watch has begun.
async function watch(home, name) {
  const client = new Etcd3({hosts});
  const all = client.pool.hosts;
  client.pool.hosts = all.filter((each) => each.host === home);
  const watcher = await client.watch().key('watched').create();
  client.pool.hosts = all;
  watcher.on('put', (pair) => console.log(`event ${name} ${pair.mod_revision}`));
  watcher.on('error', (error) => console.log(`ended ${name} ${error.message}`));
}

async function main() {
  await Promise.all(process.argv.slice(3).map(watch));
  // Each attempt has its own deadline. With a shared one, the repetitions after a timeout would
  // fail at once, and open the circuit breakers of the healthy hosts.
  const defaultCallOptions = () => ({deadline: Date.now() + DEADLINE_MS});
  const client = new Etcd3({hosts, defaultCallOptions});
  console.log('ready');
  for await (const line of readline.createInterface({input: process.stdin})) {
    const [kind, key, value] = line.split(' ');
    const request = kind === 'put' ? client.put(key).value(value) : client.get(key);
    const due = Date.now() + DEADLINE_MS;
    request.exec().then(
        () => console.log(Date.now() <= due ? `ok ${kind}` : `failed ${kind} too late`),
        (error) => console.log(`failed ${kind} ${error.message}`));
  }
}

main();

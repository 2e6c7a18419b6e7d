// Prints the key counts of a server and a cluster, adds 100 keys to each, and ends the process without `stop`.
//   node test/support/embed/exit-without-stop.mjs DIR PORT exit|throw|kill
import { startCluster, startServer } from "../../../dist/index.js";

const [dir, port, ending] = process.argv.slice(2);
// Without an AOF, only the snapshot at exit has the keys.
const config = { appendonly: false };
const server = await startServer({ dir: `${dir}/server`, port: Number(port), config });
const cluster = await startCluster({
  dir: `${dir}/cluster`,
  port: Number(port) + 1,
  masters: 2,
  replicas: 1,
  config,
});
await server.restart();
for (const handle of [server, cluster]) {
  const count = await handle.command("DBSIZE");
  console.log(`keys: ${count}`);
  for (let i = 0; i < 100; i++) await handle.command("SET", `key:${count + i}`, i);
}
if (ending === "throw") throw new Error("the application has failed");
if (ending === "kill") await server.kill();
process.exit();

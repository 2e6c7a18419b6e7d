// The applications that scenarios.mjs starts.
//
//   node application.mjs use-url EXIT_CODE [ARGUMENT...]    writes to REDIS_URL, and prints what it has seen
//   node application.mjs open DIR                           calls openServer, and closes it at the end of its input
import { once } from "node:events";
import { Load } from "./load.mjs";

const [role, first, ...rest] = process.argv.slice(2);
if (role === "use-url") {
  const url = process.env.REDIS_URL;
  const load = new Load();
  await load.write(url, 100);
  await load.verify(url);
  console.log(`result: ${JSON.stringify({ url, arch: process.arch, args: rest })}`);
  process.exitCode = Number(first);
} else {
  const { openServer } = await import("slotmesh");
  const server = await openServer({ dir: first });
  console.log(`opened ${server.url} with ${await server.command("INCR", "opens")} opens`);
  await once(process.stdin.resume(), "end");
  await server.close();
}

// Counts its runs in a directory of `openServer`, and prints the count and the URL.
import { writeSync } from "node:fs";
import { openServer } from "slotmesh";

const [dir] = process.argv.slice(2);
const config = { maxmemory: "64mb", "maxmemory-exempt-databases": "1 2" };
const server = await openServer({ dir, config, timeoutMs: 60_000 });
writeSync(1, `${await server.command("INCR", "runs")} ${server.url}\n`);
await server.close();

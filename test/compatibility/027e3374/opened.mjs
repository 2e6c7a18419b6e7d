// A program written against `openServer` of 027e3374. It counts its runs in a directory, and prints the count and the URL.
// Its arguments are the directory, "stopped" or "killed", and a port if the directory is new.
import { writeSync } from "node:fs";
import { openServer } from "slotmesh";

const [dir, ending, port] = process.argv.slice(2);
const config = { maxmemory: "64mb", "maxmemory-exempt-databases": "1 2" };
const server = await openServer({ dir, config, port: port && Number(port), timeoutMs: 60_000 });
writeSync(1, `${await server.command("INCR", "runs")} ${server.url}\n`);
if (ending === "killed") process.kill(process.pid, "SIGKILL");
else await server.close();

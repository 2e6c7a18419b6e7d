// Starts the library's nodes on a directory, prints their password if they have one, and runs until a signal ends it.
//   node test/support/embed/lasting-directory.mjs startServer|startCluster|openServer DIR PORT
import * as slotmesh from "../../../dist/index.js";

const [method, dir, port] = process.argv.slice(2);
const shape = method === "startCluster" && { masters: 1 };
const { url } = await slotmesh[method]({ dir, port: Number(port), ...shape });
console.log(`ready, password: ${URL.parse(url)?.password ?? ""}`);
process.stdin.resume();

// Runs app.js on its embedded server, moves the data to a cluster, and runs app.js on the cluster.
import { equal } from "node:assert/strict";
import { execFile } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { openServer } from "slotmesh";
import { SLOTMESH, withHosts } from "./hosts.js";

const APP = fileURLToPath(new URL("app.js", import.meta.url));
const dir = mkdtempSync(join(tmpdir(), "embedded-to-cluster-"));

/** Runs a script without this shell's REDIS_URL or SLOTMESH_PROFILE. Prints and returns its output. */
async function run(args, variables = {}) {
  const env = { PATH: process.env.PATH, ...variables };
  const { stdout } = await promisify(execFile)(process.execPath, args, { cwd: dir, env });
  process.stdout.write(stdout);
  return stdout.trim();
}

try {
  // This script shares the directory, so the server outlives the application.
  const source = await openServer({ dir: join(dir, "data/redis") });
  equal(await run([APP, "Ada"]), "visit 1: Ada (1 found)");
  equal(await run([APP, "Grace"]), "visit 2: Ada, Grace (1 found)");

  await withHosts(dir, async ({ port, proxyPort }) => {
    // The application has exited, so the import misses no write.
    await run([SLOTMESH, "import", source.url, `127.0.0.1:${port}`, "--map-db", "0=1", "--yes"]);
    await source.close();
    rmSync(source.dir, { recursive: true }); // only the cluster has the data now

    const REDIS_URL = `redis://127.0.0.1:${proxyPort}/1`;
    equal(await run([APP, "Adele"], { REDIS_URL }), "visit 3: Ada, Grace, Adele (2 found)");
  });
} finally {
  rmSync(dir, { recursive: true });
}

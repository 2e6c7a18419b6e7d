// Tests the bucket from the package's files, under each runtime. Every run starts with an empty directory.
import { beforeAll, describe, expect, test } from "bun:test";
import { mkdtempSync } from "node:fs";
import { type BucketStore, hasStore, startStore } from "../../support/bucket-stores.ts";
import { fileScope } from "../../support/cleanup.ts";
import { linkedProject } from "../../support/install/linked-project.ts";
import { PINNED_RUNTIMES } from "../../support/install/runtime-versions.ts";
import { freePort } from "../../support/ports.ts";
import { run } from "../../support/process.ts";
import { askRestored } from "../../support/s3/opened-servers.ts";
import { start } from "../../support/servers.ts";

/** The next run cannot wait for this lease to expire, so each run must release it. */
const LEASE = { "bucket-lease-time": 3_600_000 };

/** The last write follows an entry at once, so only the exit can ship it. */
const program = (bucket: string, end: string): string => `
import { openServer } from "slotmesh";
const { BUCKET, KEYS, PORT } = process.env;
const server = await openServer({ dir: "data", port: Number(PORT), bucket: ${bucket}, config: ${JSON.stringify(LEASE)} });
await server.command("INCR", "synced");
await server.sync();
console.log(String(await server.command("INCR", "count")));
${end}`;

/** Credentials that expire soon make the exiting server call a provider that can no longer answer. */
const PROVIDER = "async () => ({ ...JSON.parse(KEYS), expiration: new Date(Date.now() + 240_000) })";

const FILES = {
  "ends.mjs": program("BUCKET", ""),
  "exits.mjs": program(`{ url: BUCKET, credentials: ${PROVIDER} }`, "process.exit();"),
};

describe.skipIf(!hasStore("minio"))(
  "the bucket has the last write after an exit without close(), and after SIGTERM",
  () => {
    const scope = fileScope();
    let store: BucketStore;
    let project: string;
    beforeAll(async () => {
      project = linkedProject(scope, FILES);
      store = await startStore(scope, "minio");
    });

    for (const { runtime, version, isMissing, provide } of PINNED_RUNTIMES)
      test.skipIf(isMissing)(`under ${runtime} ${version}`, async () => {
        const url = store.freshUrl();
        const command = [provide(), ...(runtime === "deno" ? ["run", "-A"] : [])];
        const shared = { ...store.env, BUCKET: url, NO_COLOR: "1", DENO_NO_UPDATE_CHECK: "1" };
        const runFile = async (file: string, more = {}) => {
          const env = { ...shared, PORT: String(await freePort()), ...more };
          return run([...command, `${project}/${file}`], { cwd: mkdtempSync(`${project}/app-`), env });
        };
        expect(await runFile("ends.mjs")).toMatchObject({ code: 0, output: "1\n" });
        const onlyProvider = { KEYS: JSON.stringify(store.keys), AWS_SECRET_ACCESS_KEY: "" };
        expect(await runFile("exits.mjs", onlyProvider)).toMatchObject({ code: 0, output: "2\n" });

        const main = [...command, `${project}/node_modules/slotmesh/dist/main.js`, "server"];
        const flags = { bind: "127.0.0.1", "warm-up": "no", bucket: url, ...LEASE };
        const server = await start(scope, "slotmesh", main, flags, { env: shared });
        expect(await (await server.connect()).must("INCR", "count")).toBe(3);
        const { code, output } = await server.child.stop();
        expect(code, output).toBe(0);
        expect(await askRestored(scope, store, url, "GET", "count")).toBe("3");
      });
  },
);

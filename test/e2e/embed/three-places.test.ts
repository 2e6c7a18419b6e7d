// One application runs intercepted, on openServer and on a pinned database. Only its URL changes.
import { expect, test } from "bun:test";
import { openServer, startCluster, startServer } from "../../../src/embed/index.ts";
import { Application } from "../../support/application/portable.ts";
import { fileScope } from "../../support/cleanup.ts";
import { MAIN } from "../../support/install/runtimes.ts";
import { freePort } from "../../support/ports.ts";
import { run } from "../../support/process.ts";
import { seeded } from "../../support/random.ts";
import { tempDir } from "../../support/temp.ts";

const scope = fileScope();
const INDEXES = ["documents", "embeddings", "product:index"];
/** These counts prove that the checks had something to check. */
const WORK = [
  ["plain-queue", "completed jobs"],
  ["flows", "completed flows"],
  ["messages", "delivered messages"],
  ["plain-cache", "hits"],
  ["documents", "writes"],
  ["products", "redis-om searches"],
  ["products", "KNN searches"],
] as const;

async function runAt(url: string, application: Application): Promise<void> {
  await application.run(url);
  for (const [name, what] of WORK)
    expect(application.counts[name]![what], `${name}: ${what}`).toBeGreaterThan(0);
}

test("the application runs intercepted", () =>
  seeded(async (random) => {
    const url = `redis://127.0.0.1:${await freePort()}`;
    await using server = await startServer({ intercept: url });
    await runAt(url, new Application(random));
    expect((await server.command<string[]>("FT._LIST")).toSorted()).toEqual(INDEXES);
  }));

test("the application runs on openServer, and finds its data and indexes on a pinned database after restore", () =>
  seeded(async (random) => {
    const application = new Application(random);
    await using opened = await openServer({ dir: tempDir(scope), port: await freePort() });
    await runAt(opened.url, application);
    await opened.close();

    await using cluster = await startCluster({
      masters: 2,
      replicas: 0,
      config: { "cluster-pinned-databases": true },
    });
    const args = [opened.dir, `${cluster.host}:${cluster.ports[1]}`, "--map-db", "0=1"];
    for (const words of [
      ["restore", ...args, "--yes"],
      ["verify", ...args],
    ]) {
      const { code, output } = await run([process.execPath, MAIN, ...words]);
      expect(code, output).toBe(0);
    }
    expect((await cluster.commandIn<string[]>(1, "FT._LIST")).toSorted()).toEqual(INDEXES);
    await runAt(`${(await cluster.proxy()).url}/1`, application);
    expect([await cluster.command("DBSIZE"), await cluster.command("FT._LIST")]).toEqual([0, []]);
  }));

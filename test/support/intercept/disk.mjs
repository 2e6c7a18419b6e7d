// Uses the server of `slotmesh/intercept` on the kind of disk that the first argument names.
import assert from "node:assert/strict";
import fs from "node:fs";
import { dirname } from "node:path";
import { Redis } from "ioredis";
import { server } from "../../../dist/intercept.js";

async function serve() {
  const redis = new Redis({ retryStrategy: null });
  assert.equal(await redis.eval("return redis.call('INCR', 'count')", 0), 1);
  await redis.call("JSON.SET", "document", "$", "[1]");
  await redis.quit();
  const snapshot = await server.snapshot();
  await (await server.start()).kill();
  await server.reset();
  assert.equal(await server.command("DBSIZE"), 0);
  await server.restore(snapshot);
  assert.equal(await server.command("JSON.GET", "document"), "[1]");
}

const checks = {
  async unwritable() {
    await serve();
    await assert.rejects(server.command("SAVE"));
    await assert.rejects(server.command("CONFIG", "SET", "appendonly", "yes"));
    assert.equal(await server.command("INCR", "count"), 2);
    await (await server.start()).stop();
  },
  async writable() {
    await serve();
    const [, dir] = await server.command("CONFIG", "GET", "dir");
    assert.deepEqual(fs.readdirSync(dirname(dir)), []);
    fs.symlinkSync(dirname(dir), dir);
    await assert.rejects(server.command("SAVE"));
    fs.unlinkSync(dir);
    await server.command("SAVE");
    assert.equal(fs.statSync(dir).mode & 0o777, 0o700);
    await (await server.start()).restart();
    assert.equal(await server.command("GET", "count"), "1");
  },
  async configured(intercept) {
    const { startServer } = await import("../../../dist/index.js");
    const config = { appendonly: true, "cluster-enabled": true, "cluster-solo": true };
    const handle = await startServer({ intercept, config });
    const id = await handle.command("CLUSTER", "MYID");
    for (const count of [1, 2, 3]) {
      assert.equal(await handle.command("INCR", "count"), count);
      await handle.restart();
    }
    assert.equal(await handle.command("CLUSTER", "MYID"), id);
  },
};

await checks[process.argv[2]](process.argv[3]);
console.error("done"); // on the stream of the warnings, to keep the order

// Tests openServer with a bucket while machines stop, fail and replace each other. Each directory stands for a machine.
import { beforeAll, describe, expect, test } from "bun:test";
import { readdirSync, rmSync } from "node:fs";
import { type OpenedServer, type OpenOptions, openServer } from "../../../src/embed/index.ts";
import { type BucketStore, hasStore, startStore } from "../../support/bucket-stores.ts";
import { fileScope } from "../../support/cleanup.ts";
import { Client } from "../../support/client.ts";
import { Opener } from "../../support/embed/opener.ts";
import { eventually } from "../../support/eventually.ts";
import { freePort } from "../../support/ports.ts";
import {
  askRestored,
  failureOf,
  TAKEOVER_LEASE,
  keysAt,
  newMachine,
  openFailure,
  SHORT_LEASE,
} from "../../support/s3/opened-servers.ts";
import { tempDir } from "../../support/temp.ts";

// The tests mostly wait for leases, so they run at the same time.
describe.concurrent.skipIf(!hasStore("minio"))("openServer with a bucket", () => {
  const scope = fileScope();
  let store: BucketStore;
  beforeAll(async () => void (store = await startStore(scope, "minio")));

  async function write(options: OpenOptions, key: string): Promise<void> {
    await using server = await openServer(options);
    await server.command("SET", key, "value");
  }

  const keysOf = async (server: OpenedServer) => (await server.command<string[]>("KEYS", "*")).toSorted();

  test("a write reaches the bucket without sync()", async () => {
    const url = store.freshUrl();
    await using server = await openServer(await newMachine(scope, store, { url }));
    await server.command("SET", "key", "shipped by the timer");
    await eventually(async () => {
      const entry = await store.objectsAt(url).get((await keysAt(store, url, "log/")).at(-1)!);
      return Buffer.from(entry!.bytes).includes("shipped by the timer");
    });
  });

  test("held replies survive SIGKILL and the deletion of the directory", async () => {
    const url = store.freshUrl();
    const options = await newMachine(scope, store, { url, holdReplies: true }, { config: SHORT_LEASE });
    const killed = new Opener(scope, options);
    await killed.url;
    killed.child.writeInput(
      `(async () => { while (await server.command("INCR", "count") < 20); process.kill(process.pid, "SIGKILL"); })()\n`,
    );
    expect((await killed.child.exited).code).toBe(137);
    rmSync(options.dir, { recursive: true });
    await using server = await openServer(options);
    expect(await server.command("GET", "count")).toBe("20");
  });

  test("after SIGKILL, the same directory ships its last writes and does not wait for its own lease", async () => {
    const url = store.freshUrl();
    const options = await newMachine(scope, store, { url }, { config: { "bucket-lease-time": 3_600_000 } });
    const killed = new Opener(scope, options);
    await killed.url;
    killed.child.writeInput(
      `(async () => { while (await server.command("INCR", "count") < 20); process.kill(process.pid, "SIGKILL"); })()\n`,
    );
    await killed.child.exited;
    await (await openServer(options)).close();
    expect(await askRestored(scope, store, url, "GET", "count")).toBe("20");
  });

  test("sync() in a second process of the directory waits for the bucket", async () => {
    const url = store.freshUrl();
    const options = await newMachine(scope, store, { url }, { config: SHORT_LEASE });
    const serving = new Opener(scope, options);
    await serving.url;
    const second = await openServer(options);
    expect(await second.command("INFO", "server")).toContain(`process_id:${serving.child.pid}\r`);
    for (let i = 0; i < 5; i++) await second.command("INCR", "count");
    await second.sync();
    serving.child.kill("SIGSTOP");
    await second.close();
    await serving.child.stop("SIGKILL");
    expect(await askRestored(scope, store, url, "GET", "count")).toBe("5");
  });

  test("a rolling deployment loses no write, and the old machine takes over again when the new one stops", async () => {
    const url = store.freshUrl();
    const errors: string[] = [];
    const onError = ({ message }: Error): void => void errors.push(message);
    await using old = await openServer(
      await newMachine(scope, store, { url }, { config: TAKEOVER_LEASE, onError }),
    );
    const client = await Client.open(old.port, { password: new URL(old.url).password });
    let acknowledged = 0;
    const writing = failureOf(
      (async () => {
        for (; ; await Bun.sleep(5)) acknowledged = Number(await client.must("INCR", "count"));
      })(),
    );
    await eventually(() => acknowledged > 0);

    await using next = await openServer(await newMachine(scope, store, { url }));
    expect(await writing).toMatch(/closed/i);
    expect(await next.command("GET", "count")).toBe(String(acknowledged));
    await eventually(() => errors.length > 0);
    expect(errors[0]).toContain(`has taken over ${url}`);
    await next.command("SET", "count", "from the new machine");
    await next.close();
    expect(await eventually(() => old.command("GET", "count"))).toBe("from the new machine");
  });

  test("close() ends a standby, and the new machine keeps the bucket", async () => {
    const url = store.freshUrl();
    const options = await newMachine(scope, store, { url }, { config: TAKEOVER_LEASE, onError: () => {} });
    await using old = await openServer(options);
    await using next = await openServer(await newMachine(scope, store, { url }));
    await eventually(async () =>
      (await Bun.file(`${options.dir}/node.log`).text()).includes("Waiting for the server"),
    );
    await old.close();
    await next.command("SET", "key", "value");
    await next.sync();
    expect(await keysOf(next)).toEqual(["key"]);
  });

  test("without takeover, a second machine waits until the first has stopped", async () => {
    const url = store.freshUrl();
    await using first = await openServer(await newMachine(scope, store, { url }));
    const options = await newMachine(scope, store, { url, takeover: false });
    expect(await openFailure({ ...options, timeoutMs: 200 })).toContain(
      `has not released ${url} within 0.2 s`,
    );
    const opening = openServer(options);
    await first.command("SET", "key", "value");
    await first.close();
    await using second = await opening;
    expect(await keysOf(second)).toEqual(["key"]);
  });

  test("a frozen machine acknowledges nothing after another has taken over", async () => {
    const url = store.freshUrl();
    const frozen = new Opener(scope, await newMachine(scope, store, { url }, { config: SHORT_LEASE }));
    const { port, password } = new URL(await frozen.url);
    const client = await Client.open(Number(port), { password });
    frozen.child.kill("SIGSTOP");
    await using next = await openServer(await newMachine(scope, store, { url }));
    await next.command("SET", "key", "from the new machine");
    const reply = failureOf(client.must("SET", "key", "from the frozen machine"));
    frozen.child.kill("SIGCONT");
    expect(await reply).toMatch(/closed/i);
    await frozen.child.waitForOutput(`another server has taken over ${url}`);
    expect(await frozen.finish()).toBe(0);
    await next.close();
    expect(await askRestored(scope, store, url, "GET", "key")).toBe("from the new machine");
  });

  test("an existing directory fills a new bucket, and later catches up with it", async () => {
    const url = store.freshUrl();
    const options = await newMachine(scope, store, { url });
    await write({ ...options, bucket: undefined }, "a");
    await write(options, "b");
    await write(await newMachine(scope, store, { url }), "c");
    await using server = await openServer(options);
    expect(await keysOf(server)).toEqual(["a", "b", "c"]);
  });

  test("if a directory and the bucket have diverged, both keep their data, and the error's advice works", async () => {
    const url = store.freshUrl();
    const options = await newMachine(scope, store, { url });
    await write(options, "common");
    await write({ ...options, bucket: undefined }, "directory");
    await write(await newMachine(scope, store, { url }), "bucket");
    const listAll = async () => [await keysAt(store, url), readdirSync(`${options.dir}/appendonlydir`)];
    const before = await listAll();
    expect(await openFailure(options)).toMatch(
      /^StartError: .* have diverged: .*move the directory away.*new prefix/,
    );
    expect(await listAll()).toEqual(before);

    await using fromBucket = await openServer(await newMachine(scope, store, { url }));
    expect(await keysOf(fromBucket)).toEqual(["bucket", "common"]);
    const renamed = await newMachine(scope, store, { url: store.freshUrl() }, { dir: options.dir });
    await using fromDirectory = await openServer(renamed);
    expect(await keysOf(fromDirectory)).toEqual(["common", "directory"]);
  });

  test("sync() rejects without a bucket", async () => {
    await using server = await openServer({ dir: tempDir(scope), port: await freePort() });
    expect(await failureOf(server.sync())).toContain("This server has no bucket");
  });
});

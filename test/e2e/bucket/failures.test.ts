// Tests openServer with a bucket that is misconfigured, damaged or unreachable, and checks that no secret leaks.
import { beforeAll, describe, expect, test } from "bun:test";
import { readdirSync, readFileSync, statSync } from "node:fs";
import { type BucketOptions, type OpenedServer, openServer } from "../../../src/embed/index.ts";
import { type BucketStore, hasStore, startStore } from "../../support/bucket-stores.ts";
import { fileScope } from "../../support/cleanup.ts";
import { Client } from "../../support/client.ts";
import { Opener } from "../../support/embed/opener.ts";
import { eventually } from "../../support/eventually.ts";
import { freePort } from "../../support/ports.ts";
import { errorReply, okReply, startMockStore } from "../../support/s3/mock-store.ts";
import {
  askRestored,
  failureOf,
  TAKEOVER_LEASE,
  keysAt,
  newMachine,
  openFailure,
  persistenceInfo,
} from "../../support/s3/opened-servers.ts";
import { LOG_ENTRY, StoreRelay } from "../../support/s3/store-relay.ts";
import { temporaryCredentials } from "../../support/s3/temporary-credentials.ts";
import { tempDir } from "../../support/temp.ts";

const scope = fileScope();

/** Returns the contents of all files below a directory. */
function contentsOf(dir: string): string {
  const paths = readdirSync(dir, { recursive: true, encoding: "utf8" }).map((name) => `${dir}/${name}`);
  const files = paths.filter((path) => statSync(path, { throwIfNoEntry: false })?.isFile());
  return files.map((path) => readFileSync(path, "latin1")).join("\n");
}

function expectNoSecret(text: string, ...secrets: readonly string[]): void {
  expect(secrets.filter((secret) => text.includes(secret))).toEqual([]);
}

describe.concurrent("openServer refuses", () => {
  async function failureWith(reply: Parameters<typeof startMockStore>[1]): Promise<string> {
    const bucket = { url: "s3://data/app", ...startMockStore(scope, reply).options };
    return openFailure({ dir: tempDir(scope), port: await freePort(), bucket });
  }

  test.each([
    ["If-None-Match", "if-match"],
    ["If-Match", "if-none-match"],
  ])("a store that ignores %s", async (ignored, obeyed) => {
    let writes = 0;
    const failure = await failureWith(({ method, headers }) => {
      if (method === "GET") return errorReply(404, "NoSuchKey");
      return writes++ > 0 && headers.has(obeyed) ? errorReply(412, "PreconditionFailed") : okReply();
    });
    expect(failure).toStartWith(
      `StartError: the store of s3://data/app ignores conditional writes (${ignored})`,
    );
  });

  test("to start empty if it receives an HTML page in place of a listing", async () => {
    let writes = 0;
    const failure = await failureWith(({ method, url }) => {
      if (method === "PUT") return writes++ > 0 ? errorReply(412, "PreconditionFailed") : okReply();
      return url.searchParams.has("list-type") ? okReply("<html></html>") : errorReply(404, "NoSuchKey");
    });
    expect(failure).toMatch(/^StartError: cannot use s3:\/\/data\/app .*not from an S3 store/);
  });
});

describe.concurrent.skipIf(!hasStore("minio"))("openServer with a real store", () => {
  let store: BucketStore;
  beforeAll(async () => void (store = await startStore(scope, "minio")));

  const failureWith = async (bucket: Partial<BucketOptions>): Promise<string> =>
    openFailure(await newMachine(scope, store, { url: store.freshUrl(), ...bucket }));

  test.each([
    ["secretAccessKey", "SignatureDoesNotMatch"],
    ["accessKeyId", "InvalidAccessKeyId"],
  ])("a wrong %s fails the call with %s", async (field, code) => {
    const credentials = { ...store.keys, [field]: "a-wrong-value" };
    const options = await newMachine(scope, store, { url: store.freshUrl(), credentials });
    const failure = await openFailure(options);
    expect(failure).toMatch(new RegExp(`^StartError: cannot use s3://.*${code}`));
    expectNoSecret(failure + contentsOf(options.dir), ...Object.values(credentials));
  });

  test("a provider's error fails the call", async () => {
    const credentials = () => Promise.reject(new Error("no profile was found"));
    expect(await failureWith({ credentials })).toBe(
      "StartError: the bucket's credential provider has failed: no profile was found",
    );
  });

  test("an unreachable endpoint fails the call, even if the directory has the data", async () => {
    const url = store.freshUrl();
    const options = await newMachine(scope, store, { url });
    await (await openServer(options)).close();
    const address = `127.0.0.1:${await freePort()}`;
    const unreachable = await newMachine(
      scope,
      store,
      { url, endpoint: `http://${address}` },
      { dir: options.dir },
    );
    expect(await openFailure(unreachable)).toMatch(
      new RegExp(`^StartError: cannot use ${url} at ${address}: .*(connect|refused)`, "i"),
    );
  });

  test.each([
    ["log/", "changed", "does not match its checksum"],
    ["log/", "deleted", "is missing"],
    ["snapshots/", "changed", "does not match its checksum"],
    ["snapshots/", "deleted", "is missing"],
  ])("if the last object in %s is %s, the call fails until it is put back", async (folder, damage, cause) => {
    const url = store.freshUrl();
    await askRestored(scope, store, url, "SET", "key", "value");
    const objects = store.objectsAt(url);
    const key = (await keysAt(store, url, folder)).at(-1)!;
    const { bytes } = (await objects.get(key))!;
    if (damage === "deleted") await objects.delete([key]);
    else await objects.put(key, bytes.with(bytes.length - 4, bytes.at(-4)! ^ 1));
    const options = await newMachine(scope, store, { url });
    const failure = await openFailure(options);
    expect(failure).toStartWith(`StartError: ${url} is damaged: `);
    expect(failure).toContain(
      folder === "snapshots/" && damage === "deleted" ? "the snapshot for" : `${key} ${cause}`,
    );
    await objects.put(key, bytes);
    await using server = await openServer(options);
    expect(await server.command("GET", "key")).toBe("value");
  });

  test("an outage is reported, then refuses writes, and ends by itself", async () => {
    const url = store.freshUrl();
    const relay = await StoreRelay.start(scope, store.port);
    const metricsPort = await freePort();
    const readMetrics = async () => (await fetch(`http://127.0.0.1:${metricsPort}/metrics`)).text();
    const errors: string[] = [];
    const options = await newMachine(
      scope,
      store,
      { url, endpoint: relay.endpoint },
      {
        config: { "bucket-lease-time": 6000, "metrics-port": metricsPort },
        onError: ({ message }) => errors.push(message),
      },
    );
    await using server = await openServer(options);
    await using impatient = await openServer({ ...options, onError: undefined, timeoutMs: 100 });
    await server.command("INCR", "count");
    await server.sync();
    expect(await persistenceInfo(server)).toMatchObject({ bucket_lag_ms: "0", bucket_unshipped_bytes: "0" });

    relay.cutAtNextWrite();
    expect(await server.command("INCR", "count")).toBe(2);
    await eventually(async () => (await persistenceInfo(server))["bucket_refuses_writes"] === "1");
    expect(await failureOf(server.command("INCR", "count"))).toContain(
      "MISCONF Errors writing to the bucket",
    );
    expect(await server.command("GET", "count")).toBe("2");
    expect(await failureOf(impatient.sync())).toContain(
      `has not confirmed the writes within 0.1 s: cannot use ${url}`,
    );
    await eventually(() =>
      errors.some((text) => /^cannot use .* The lag is [\d.]+ s, and writes are refused/.test(text)),
    );
    const info = await persistenceInfo(server);
    expect(info).toMatchObject({ bucket_status: "err", bucket_refuses_writes: "1" });
    expect(info["bucket_last_error"]).toStartWith(`cannot use ${url}`);
    expect(info["bucket_last_error"]).not.toContain("fetch");
    expect(Math.min(Number(info["bucket_lag_ms"]), Number(info["bucket_unshipped_bytes"]))).toBeGreaterThan(
      0,
    );
    const metrics = await readMetrics();
    for (const line of [
      /^redis_bucket_status 0$/m,
      /^redis_bucket_refuses_writes 1$/m,
      /^redis_bucket_lag_ms [1-9]/m,
    ])
      expect(metrics).toMatch(line);
    expectNoSecret([errors, metrics, await describeServer(server)].join(), ...Object.values(store.keys));

    relay.heal();
    await eventually(async () => (await persistenceInfo(server))["bucket_unshipped_bytes"] === "0");
    await eventually(async () => /^redis_bucket_status 1$/m.test(await readMetrics()));
    expect(await server.command("INCR", "count")).toBe(3);
    await Promise.all([impatient.close(), server.close()]);
    expect(await askRestored(scope, store, url, "GET", "count")).toBe("3");
  });

  test("with held replies, an outage disconnects the waiting client and hides its write", async () => {
    const relay = await StoreRelay.start(scope, store.port);
    const bucket = { url: store.freshUrl(), endpoint: relay.endpoint, holdReplies: true };
    const others = { config: { "bucket-lease-time": 6000 }, onError: () => {} };
    await using server = await openServer(await newMachine(scope, store, bucket, others));
    const client = await Client.open(server.port, { password: new URL(server.url).password });
    relay.cutAtNextWrite();
    expect(await failureOf(client.must("SET", "key", "value"))).toMatch(/closed/i);
    expect(await failureOf(server.command("GET", "key"))).toContain("MISCONF");
    relay.heal();
    expect(await eventually(() => server.command("INCR", "count"))).toBe(1);
  });

  test("close() rejects during an outage, and the next start ships the last writes", async () => {
    const url = store.freshUrl();
    const relay = await StoreRelay.start(scope, store.port);
    const errors: string[] = [];
    const onError = ({ message }: Error): void => void errors.push(message);
    const options = await newMachine(scope, store, { url, endpoint: relay.endpoint }, { onError });
    const server = await openServer(options);
    relay.cutAtNextWrite();
    await server.command("SET", "key", "value");
    expect(await failureOf(server.close())).toContain(`the last writes are only in ${server.dir}`);
    expect(errors[0]).toStartWith(`cannot use ${url}`);
    relay.heal();
    await (await openServer(options)).close();
    expect(await askRestored(scope, store, url, "GET", "key")).toBe("value");
  });

  test("a server that cannot ship its last write does not hand the bucket over", async () => {
    const url = store.freshUrl();
    const relay = await StoreRelay.start(scope, store.port);
    const others = { config: TAKEOVER_LEASE, onError: () => {} };
    await using old = await openServer(
      await newMachine(scope, store, { url, endpoint: relay.endpoint }, others),
    );
    relay.refused = LOG_ENTRY;
    await old.command("SET", "key", "value");
    // Longer than a renewal and the time after which `close` gives up.
    expect(await openFailure(await newMachine(scope, store, { url }, { timeoutMs: 16_000 }))).toContain(
      "has not released",
    );
    relay.refused = undefined;
    expect(await askRestored(scope, store, url, "GET", "key")).toBe("value");
  });

  test("close() rejects if another machine takes over before the last write is shipped", async () => {
    const url = store.freshUrl();
    const relay = await StoreRelay.start(scope, store.port);
    const others = { config: { "bucket-lease-time": 5000 }, onError: () => {} };
    const old = await openServer(await newMachine(scope, store, { url, endpoint: relay.endpoint }, others));
    relay.cutAtNextWrite();
    await old.command("SET", "key", "value");
    const closing = failureOf(old.close());
    await askRestored(scope, store, url, "SET", "other", "value");
    relay.heal();
    expect(await closing).toContain(`last writes are only in ${old.dir}`);
  });

  test("sync() rejects after its timeout behind a held reply, and close() waits for a pending sync()", async () => {
    const relay = await StoreRelay.start(scope, store.port);
    const bucket = { url: store.freshUrl(), endpoint: relay.endpoint, holdReplies: true };
    const options = await newMachine(scope, store, bucket, {
      config: { "bucket-lease-time": 600_000 },
      onError: () => {},
    });
    const server = await openServer(options);
    await using impatient = await openServer({ ...options, timeoutMs: 100 });
    relay.cut();
    const write = server.command("SET", "key", "value");
    expect(await failureOf(impatient.sync())).toContain("has not confirmed the writes within 0.1 s");
    const results = Promise.all([write, server.sync(), server.close()]);
    relay.heal();
    expect(await results).toEqual(["OK", undefined, undefined]);
  });

  test("the sync() calls of an outage share one connection, and each covers its earlier writes", async () => {
    const relay = await StoreRelay.start(scope, store.port);
    const bucket = { url: store.freshUrl(), endpoint: relay.endpoint };
    const options = { config: { "bucket-lease-time": 600_000 }, timeoutMs: Infinity, onError: () => {} };
    await using server = await openServer(await newMachine(scope, store, bucket, options));
    relay.cut();
    const syncs = [];
    for (let i = 0; i < 200; i++) {
      await server.command("INCR", "count");
      syncs.push(server.sync());
    }
    const clients = String(await server.command("CLIENT", "LIST"));
    relay.heal();
    await Promise.all(syncs);
    expect(clients.trim().split("\n").length).toBeLessThanOrEqual(2);
    expect(await persistenceInfo(server)).toMatchObject({ bucket_unshipped_bytes: "0" });
  });

  test("an exit during an outage prints that the bucket lacks the last writes", async () => {
    const relay = await StoreRelay.start(scope, store.port);
    const options = await newMachine(scope, store, { url: store.freshUrl(), endpoint: relay.endpoint });
    const opener = new Opener(scope, options);
    await opener.url;
    relay.cutAtNextWrite();
    await opener.command("SET", "key", "value");
    expect(await opener.finish()).toBe(0);
    expect(await opener.child.stderr).toContain(`slotmesh: the last writes are only in ${options.dir}`);
  });

  test("a provider's temporary credentials are replaced before they expire, and are stored nowhere", async () => {
    const url = store.freshUrl();
    const relay = await StoreRelay.start(scope, store.port);
    const [first, second] = [await temporaryCredentials(store), await temporaryCredentials(store)];
    let [current, calls] = [{ ...first, expiration: new Date(Date.now() + 240_000) }, 0];
    const credentials = async () => (calls++, current);
    await using server = await openServer(
      await newMachine(scope, store, { url, endpoint: relay.endpoint, credentials }),
    );
    const write = () => server.command("INCR", "count").then(() => server.sync());
    expect(relay.sent).toContain(first.sessionToken);

    current = second;
    await eventually(() => write().then(() => relay.sent.includes(second.sessionToken)));
    const callsBefore = calls;
    await write();
    expect(calls).toBe(callsBefore);
    const objects = await Promise.all((await keysAt(store, url)).map((key) => store.objectsAt(url).get(key)));
    const stored = objects.map((object) => Buffer.from(object!.bytes).toString("latin1"));
    const secrets = [first, second].flatMap((each) => [
      each.accessKeyId,
      each.secretAccessKey,
      each.sessionToken,
    ]);
    expectNoSecret([stored, await describeServer(server)].join(), ...secrets);
  });
});

/** Returns what a client or a reader of the directory can learn about a server, including its log. */
async function describeServer(server: OpenedServer): Promise<string> {
  const replies = [
    await server.command("INFO", "everything"),
    await server.command("CONFIG", "GET", "*", "bucket"),
  ];
  expect(String(replies[1])).toContain("s3://");
  return [replies, JSON.stringify(server), contentsOf(server.dir)].join();
}

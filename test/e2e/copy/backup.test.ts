// `slotmesh backup`: its files, its failures, and the sources that it supports.
import { afterEach, expect, mock, spyOn, test } from "bun:test";
import {
  chmodSync,
  cpSync,
  existsSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  symlinkSync,
  truncateSync,
  writeFileSync,
} from "node:fs";
import * as nodeFs from "node:fs";
import { type AddressInfo, connect, createServer } from "node:net";
import { join } from "node:path";
import { PsyncPostponed, ReplicaLink } from "../../../src/copy/source/replica-link.ts";
import { openStored } from "../../../src/copy/source/stored/open.ts";
import { replaceFileSystem } from "../../../src/io/files/file-system.ts";
import type { Part } from "../../../src/resp/encode.ts";
import { fileScope } from "../../support/cleanup.ts";
import { decoder, failureOf, readStrings, takeBackup } from "../../support/copy/backups.ts";
import { mustRunCli, reportOf, runCli, spawnCli } from "../../support/copy/cli.ts";
import { fillDeployment } from "../../support/copy/data.ts";
import { hasProduct, startDeployment } from "../../support/copy/deployments.ts";
import { RecordingUi } from "../../support/copy/operator-ui.ts";
import { eventually } from "../../support/eventually.ts";
import { canMount, smallDisk } from "../../support/persistence/disks.ts";
import { systemError } from "../../support/persistence/file-systems.ts";
import { type Child, run } from "../../support/process.ts";
import { repetitions, variants } from "../../support/repetitions.ts";
import { tempDir } from "../../support/temp.ts";
import { TestCa } from "../../support/tls.ts";

const scope = fileScope();
const root = tempDir(scope);
let directories = 0;
const newPath = (): string => join(root, `backup-${directories++}`);
afterEach(() => mock.restore());

const certificate = new TestCa(root).issue();
const [cluster, single] = await Promise.all([
  startDeployment(scope, { masters: 2, tls: certificate, password: "secret" }),
  startDeployment(scope),
]);
const keys = await fillDeployment(cluster, { hasFieldExpiries: false });
await single.client.must("SET", "a", "in database 0");
await single.clientOf(5).must("SET", "a", "in database 5");
const intact = newPath();
await takeBackup(cluster.target, intact);

test("a narrow user backs up a TLS cluster into private, standard RDB files", async () => {
  const { username, password } = await cluster.addUser("backup", "+psync +replconf +cluster|nodes");
  const directory = newPath();
  const login = [...certificate.cliArgs, "--user", username, "--pass", password];
  const result = await mustRunCli(["backup", cluster.address, directory, "--json", ...login]);
  const files = ["shard-1.rdb", "shard-2.rdb"];
  expect(reportOf(result)).toMatchObject({ ok: true, guarantee: "consistent-cut", keys: keys.length, files });
  expect(reportOf(result)["pauseMs"]).toBeGreaterThan(0);
  expect(readdirSync(directory).toSorted()).toEqual(["manifest.json", ...files]);
  expect(statSync(directory).mode & 0o777).toBe(0o700);
  for (const name of readdirSync(directory)) expect(statSync(join(directory, name)).mode & 0o777).toBe(0o600);
  expect((await readStrings(directory)).size).toBe(keys.length);
  expect(result.output + readFileSync(join(directory, "manifest.json"), "utf8")).not.toContain(password);
});

test("a single server is saved with all databases, in a file that redis-check-rdb accepts", async () => {
  const directory = newPath();
  await takeBackup(single.target, directory);
  const file = join(directory, "shard-1.rdb");
  const expected = new Map([
    ["a", "in database 0"],
    ["db5 a", "in database 5"],
  ]);
  expect(await readStrings(directory)).toEqual(expected);
  expect((await run(["redis-check-rdb", file])).output).toContain("RDB looks OK");

  expect(await readStrings(file)).toEqual(expected);
  expect(openStored(file, decoder).description).not.toContain("no checksum");
  writeFileSync(file, readFileSync(file).fill(0, statSync(file).size - 8));
  expect(openStored(file, decoder).description).toContain("no checksum");
});

test("rdb-dialect decides the format of expiring hash fields", async () => {
  await single.client.must("HSETEX", "fields", "EX", 100_000, "FIELDS", 1, "a", 1);
  const headers: string[] = [];
  for (const dialect of ["valkey", "redis"]) {
    await single.onMasters("CONFIG", "SET", "rdb-dialect", dialect);
    const directory = newPath();
    await takeBackup(single.target, directory);
    expect((await readStrings(directory)).has("fields")).toBe(true);
    headers.push(readFileSync(join(directory, "shard-1.rdb"), "latin1").slice(0, 9));
  }
  await single.client.must("DEL", "fields");
  expect(headers).toEqual(["VALKEY080", "REDIS0012"]);
});

test("a dry run shows the plan and creates nothing", async () => {
  const directory = newPath();
  const { output } = await mustRunCli(["backup", single.address, directory, "--dry-run"]);
  expect(output).toMatch(
    /shard-1\.rdb .* \d keys\nGuarantee: one point in time\.\nDry run: nothing was changed/,
  );
  expect(existsSync(directory)).toBe(false);
});

test("a user without PSYNC learns which permissions are missing", async () => {
  const directory = newPath();
  for (const denied of ["-psync", "-replconf"]) {
    const login = await single.addUser("reader", `~* +@all ${denied}`);
    expect(await failureOf(takeBackup({ ...single.target, ...login }, directory))).toMatch(
      /NOPERM.*\+psync \+replconf.*slotmesh import/s,
    );
  }
  expect(existsSync(directory)).toBe(false);
});

test("a directory that is in use is refused", async () => {
  expect(await failureOf(takeBackup(single.target, intact))).toMatch("already contains a backup");
  expect(await failureOf(takeBackup(single.target, root))).toMatch("is not empty");
  const directory = newPath();
  const results = await Promise.allSettled([1, 2].map(() => takeBackup(single.target, directory)));
  expect(results.map(({ status }) => status).toSorted()).toEqual(["fulfilled", "rejected"]);
  expect((await readStrings(directory)).has("a")).toBe(true);
});

test("the manifest or the parent of a backup is refused with the path to use", () => {
  expect(() => openStored(join(intact, "manifest.json"), decoder)).toThrow(`Name its directory: ${intact}`);
  expect(() => openStored(root, decoder)).toThrow("contains backups. Name one of them");
});

test("an existing directory keeps its mode, and survives a failure", async () => {
  const directory = tempDir(scope);
  chmodSync(directory, 0o775);
  spyOn(ReplicaLink.prototype, "readRdb").mockRejectedValueOnce(new Error("injected"));
  expect(await failureOf(takeBackup(single.target, directory))).toMatch("injected");
  expect(readdirSync(directory)).toEqual([]);
  await takeBackup(single.target, directory);
  expect(statSync(directory).mode & 0o777).toBe(0o775);
  expect(statSync(join(directory, "shard-1.rdb")).mode & 0o777).toBe(0o600);
});

const edit = (path: string, from: string | RegExp, to: string): void =>
  writeFileSync(path, readFileSync(path, "latin1").replace(from, to), "latin1");

function linkToIntact(at: (name: string) => string, name: string): void {
  rmSync(at(name));
  symlinkSync(join(intact, name), at(name));
}

const DAMAGES: Readonly<Record<string, readonly [(at: (name: string) => string) => void, RegExp]>> = {
  "a truncated file": [(at) => truncateSync(at("shard-2.rdb"), 100), /shard-2\.rdb is truncated/],
  "a missing file": [(at) => rmSync(at("shard-2.rdb")), /shard-2\.rdb is missing/],
  "an altered file": [
    (at) => edit(at("shard-2.rdb"), "ctime", "mtime"),
    /shard-2\.rdb.*checksum\. The backup is damaged/,
  ],
  "an altered file without an RDB checksum": [
    (at) => edit(at("shard-2.rdb"), /.{8}$/s, "\0".repeat(8)),
    /shard-2\.rdb does not match its checksum in the manifest/,
  ],
  "swapped files": [
    (at) => {
      renameSync(at("shard-1.rdb"), at("other"));
      renameSync(at("shard-2.rdb"), at("shard-1.rdb"));
      renameSync(at("other"), at("shard-2.rdb"));
    },
    /shard-1\.rdb .*The backup is damaged/,
  ],
  "a link to another backup's file": [(at) => linkToIntact(at, "shard-2.rdb"), /leads out of the backup/],
  "a link to another manifest": [(at) => linkToIntact(at, "manifest.json"), /leads out of the backup/],
  "an edited manifest": [(at) => edit(at("manifest.json"), '"0-8191"', '"0-8190"'), /edited or damaged/],
  "a truncated manifest": [(at) => truncateSync(at("manifest.json"), 100), /not valid JSON/],
  "a missing manifest": [(at) => rmSync(at("manifest.json")), /not a complete backup/],
};

test.each(Object.entries(DAMAGES))("a backup with %s is refused", async (_, [damage, message]) => {
  const directory = newPath();
  cpSync(intact, directory, { recursive: true });
  damage((name) => join(directory, name));
  expect(await failureOf(readStrings(directory))).toMatch(message);
});

test("a disk that fills up at any write fails the backup, which leaves nothing", async () => {
  const directory = newPath();
  for (let allowed = 0; ; allowed++) {
    let writes = 0;
    const restore = replaceFileSystem({
      ...nodeFs,
      writeSync: (file, bytes, offset) => {
        if (writes++ >= allowed) throw systemError("ENOSPC");
        return nodeFs.writeSync(file, bytes, offset);
      },
    });
    const failure = await failureOf(takeBackup(single.target, directory)).finally(restore);
    if (failure === "no failure") return expect(allowed).toBeGreaterThan(1);
    expect(failure).toMatch(/(ENOSPC|No space).*The backup failed/);
    expect(existsSync(directory)).toBe(false);
  }
});

test.skipIf(!(await canMount(smallDisk)))("a full disk leaves the earlier backups intact", async () => {
  const disk = await smallDisk(scope, Math.ceil(openStored(intact, decoder).sizeBytes / 2 ** 20) + 1);
  const names: string[] = [];
  const fill = async (): Promise<never> => {
    for (;;) {
      await takeBackup(cluster.target, join(disk, String(names.length)));
      names.push(String(names.length));
    }
  };
  expect(await failureOf(fill())).toMatch("No space left on device");
  expect(readdirSync(disk).toSorted()).toEqual(names.toSorted());
  expect((await readStrings(join(disk, "0"))).size).toBe(keys.length);
});

test("the lease grows only after it has expired", async () => {
  const { ask, psync } = ReplicaLink.prototype;
  const leases: unknown[] = [];
  spyOn(ReplicaLink.prototype, "ask").mockImplementation(async function (
    this: ReplicaLink,
    ...request: Part[]
  ) {
    const reply = await ask.apply(this, request);
    if (request[1] === "write-hold" && request[2] !== 0) leases.push(request[2]);
    return reply;
  });
  /** A write completes only when the lease has expired. */
  const outlastLease = (): Promise<unknown> => single.client.must("SET", "a", "in database 0");
  spyOn(ReplicaLink.prototype, "psync")
    .mockImplementationOnce(async () => {
      await outlastLease();
      throw new PsyncPostponed("another cause");
    })
    .mockImplementationOnce(async function (this: ReplicaLink) {
      await outlastLease();
      return psync.call(this);
    });
  await takeBackup(single.target, newPath());
  expect(leases.slice(0, 3)).toEqual([50, 50, 100]);
});

/** Starts a backup through a relay that drops PSYNC, and waits until the backup is between its hold and its snapshot. */
async function startStalledBackup(directory: string): Promise<Child> {
  let isStalled = false;
  const relay = createServer((client) => {
    const server = connect(single.port, "127.0.0.1");
    server.pipe(client);
    client.on("data", (chunk) => (chunk.includes("PSYNC") ? (isStalled = true) : server.write(chunk)));
    client.on("close", () => server.destroy());
    for (const socket of [client, server]) socket.on("error", () => {});
  });
  await new Promise<void>((resolve) => relay.listen(0, "127.0.0.1", resolve));
  scope.defer(() => void relay.close());
  const child = spawnCli(scope, ["backup", `127.0.0.1:${(relay.address() as AddressInfo).port}`, directory]);
  await eventually(() => isStalled, "the backup has sent PSYNC");
  return child;
}

test("a stopped or killed backup leaves writes running, and does not look complete", async () => {
  const directory = newPath();
  const child = await startStalledBackup(directory);
  child.kill("SIGSTOP");
  await single.client.must("SET", "a", "in database 0");
  await child.stop("SIGKILL");
  await single.client.must("SET", "a", "in database 0");
  expect(() => openStored(directory, decoder)).toThrow("is an incomplete backup");
  const again = await runCli(["backup", single.address, directory]);
  expect([again.code, again.output]).toEqual([1, expect.stringContaining("contains an incomplete backup")]);
});

test("an interrupted backup removes its files", async () => {
  const directory = newPath();
  const child = await startStalledBackup(directory);
  expect(existsSync(directory)).toBe(true);
  expect(await child.stop("SIGINT")).toMatchObject({
    code: 130,
    output: expect.stringContaining("interrupted"),
  });
  expect(existsSync(directory)).toBe(false);
});

for (const product of variants(["redis-7.0", "redis", "valkey"] as const, 0)) {
  test.skipIf(!hasProduct(product))(`a single ${product} server is one point in time`, async () => {
    const server = await startDeployment(scope, { product });
    const { length } = await fillDeployment(server, { copies: repetitions(1, 3) });
    const directory = newPath();
    const report = await takeBackup(server.target, directory);
    expect(report).toMatchObject({ guarantee: "consistent-cut", keys: length, pauseMs: 0 });
    expect((await readStrings(directory)).size).toBe(length);
  });

  test.skipIf(!hasProduct(product))(`a ${product} cluster gives one snapshot per shard`, async () => {
    const source = await startDeployment(scope, { product, masters: 2 });
    const { length } = await fillDeployment(source, { hasLargeValues: false });
    const [directory, ui] = [newPath(), new RecordingUi()];
    const report = await takeBackup(source.target, directory, ui);
    expect(report).toMatchObject({ guarantee: "per-shard", keys: length, pauseMs: 0 });
    expect(ui.text).toContain("not a consistent cut");
    expect(openStored(directory, decoder).description).toContain("one point in time per shard");
    expect((await readStrings(directory)).size).toBe(length);

    // A migration that begins during a backup spoils that attempt, and the open slot prevents the next one.
    const [first, second] = await Promise.all([source.masters[0]!.connect(), source.masters[1]!.connect()]);
    const { readRdb } = ReplicaLink.prototype;
    spyOn(ReplicaLink.prototype, "readRdb").mockImplementationOnce(async function (
      this: ReplicaLink,
      consume,
    ) {
      await first.ok("CLUSTER", "SETSLOT", 7, "MIGRATING", await second.text("CLUSTER", "MYID"));
      return readRdb.call(this, consume);
    });
    const spoiled = newPath();
    expect(await failureOf(takeBackup(source.target, spoiled, ui))).toMatch("slot 7 is being migrated");
    expect(ui.text).toContain("changed during the backup");
    expect(existsSync(spoiled)).toBe(false);
  });
}

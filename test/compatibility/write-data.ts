// Generates the data files that the compatibility tests load, by running an earlier release. See
// "Compatibility tests" in docs/contributing.md.
//   SLOTMESH_CHECKOUT=../slotmesh-b2bb7648 bun test/compatibility/write-data.ts b2bb7648
import { ok } from "node:assert/strict";
import { readdirSync, readFileSync, rmSync, statSync, truncateSync, writeFileSync } from "node:fs";
import { Scope } from "../support/cleanup.ts";
import { ask, Client } from "../support/client.ts";
import { info, untilAgreed, untilReplicating } from "../support/cluster.ts";
import { eventually } from "../support/eventually.ts";
import { encodeRequest } from "../support/resp.ts";
import { tempDir } from "../support/temp.ts";
import { apply, INCREMENT_COMMANDS, JOURNAL_COMMANDS, keyCommands, serverCommands } from "./dataset.ts";
import { writeAckedShard, writeOpenedDirectories } from "./027e3374/writers.ts";
import { writeDeployment, writeFlushedAof, writeSettings } from "./c039e5f9/writers.ts";
import { writeHost, writeSoloNode } from "./d4308903/writers.ts";
import { writeDeclarations } from "./declarations.ts";
import { writeDialects, writeTlsCluster, writeUsers } from "./e0e89448/writers.ts";
import { OTHER_BOOT_ID, store, storedPath } from "./stored.ts";
import {
  consecutivePorts,
  type Release,
  RELEASES,
  rewriteAof,
  START_MS,
  startNode,
  startSupervisor,
} from "./subject.ts";

const STANDALONE = { "cluster-enabled": "no" };

const scope = new Scope();

/** Stores a dump.rdb and a configuration file after CONFIG REWRITE. */
async function writeServer(release: Release): Promise<void> {
  const config = ["# An operator's comment", "cluster-enabled no", "maxmemory 64mb"];
  const server = await startNode(scope, ["server"], {}, { config });
  const client = await server.connect();
  await apply(client, serverCommands(release));
  await client.ok(
    "CONFIG",
    "SET",
    "maxmemory-policy",
    "allkeys-lfu",
    "save",
    "900 1",
    "requirepass",
    'pa ss"word',
  );
  await client.ok("CONFIG", "REWRITE");
  await server.stop();
  store(release, "server", server.dir, [server.port]);
}

/** Stores the command names, and every directive with its default. */
async function writeInventory(release: Release): Promise<void> {
  const client = await (await startNode(scope, ["server"])).connect();
  const commands = ((await client.ask("COMMAND", "LIST")) as string[]).toSorted();
  const words = (await client.ask("CONFIG", "GET", "*")) as string[];
  const directives = words
    .flatMap((name, i) =>
      i % 2 === 1 || ["dir", "port"].includes(name) ? [] : `${name} ${words[i + 1]}`.trim(),
    )
    .toSorted();
  writeFileSync(storedPath(release, "commands.txt"), `${commands.join("\n")}\n`);
  writeFileSync(storedPath(release, "directives.txt"), `${directives.join("\n")}\n`);
}

/** Stores the directory of a `slotmesh cluster` with two shards, after a failover in the first shard. */
async function writeCluster(release: Release): Promise<void> {
  const dir = tempDir(scope);
  const ports = await consecutivePorts(4);
  const supervisor = await startSupervisor(scope, ports[0], ["--masters", 2, "--replicas", 1, "--dir", dir]);
  const masters = await Promise.all(ports.slice(0, 2).map((port) => Client.open(port)));
  for (const command of keyCommands(release)) {
    const slot = Number(await masters[0]!.ask("CLUSTER", "KEYSLOT", command[1]!));
    await apply(masters[slot < 8192 ? 0 : 1]!, [command, ["WAIT", 1, 0]]);
  }
  for (const master of masters) master.close();
  await ask({ port: ports[2]! }, "CLUSTER", "FAILOVER");
  await eventually(
    async () => (await info(ports[0], "replication"))["role"] === "slave",
    START_MS,
    "a failover",
  );
  await untilReplicating([ports[0], ports[3]!]);
  await untilAgreed(ports);
  await supervisor.stop();
  store(release, "cluster", dir, ports);
}

/** Stores an AOF in the state after a machine crash: the last acknowledged writes are only in the journal. */
async function writeAof(release: Release): Promise<void> {
  const server = await startNode(scope, ["server"], {
    ...STANDALONE,
    appendonly: "yes",
    appendfsync: "always",
    save: "",
  });
  const client = await server.connect();
  await apply(client, serverCommands(release));
  await rewriteAof(client);
  await apply(client, INCREMENT_COMMANDS);
  const folder = `${server.dir}/appendonlydir`;
  const increment = `${folder}/${readdirSync(folder).find((file) => file.endsWith(".incr.aof"))}`;
  const syncedBytes = statSync(increment).size;
  await apply(client, JOURNAL_COMMANDS);
  await server.stop("SIGKILL");
  const journal = readFileSync(`${increment}.journal`);
  for (const command of JOURNAL_COMMANDS)
    ok(journal.includes(Buffer.from(encodeRequest(command))), "the journal was not used");
  journal.write(OTHER_BOOT_ID);
  writeFileSync(`${increment}.journal`, journal);
  truncateSync(increment, syncedBytes);
  store(release, "aof", server.dir);
}

/**
 * Stores a nodes.conf whose last slot change is only in its journal (a companion file with the latest
 * content). The journal contains a hash of nodes.conf, so the ports cannot be replaced with placeholders.
 */
async function writeNodesJournal(release: Release): Promise<void> {
  const server = await startNode(scope, ["server"], { save: "" });
  const client = await server.connect();
  await client.ok("CLUSTER", "SET-CONFIG-EPOCH", 7);
  await client.ok("CLUSTER", "ADDSLOTSRANGE", 0, 100);
  await client.ok("CLUSTER", "SAVECONFIG");
  await client.ok("CLUSTER", "SETSLOT", 200, "NODE", await client.text("CLUSTER", "MYID"));
  await server.stop("SIGKILL");
  ok(readFileSync(`${server.dir}/nodes.conf`, "utf8").includes(" 0-100\n"), "the journal was not used");
  store(release, "nodes-journal", server.dir);
}

/**
 * Stores the configuration file of one of two Sentinels after a failover. The ports are, in order: old
 * master, new master, this Sentinel, the other Sentinel.
 */
async function writeSentinel(release: Release): Promise<void> {
  const [all, dir] = [tempDir(scope), tempDir(scope)];
  const ports = await consecutivePorts(4);
  const sentinel = { port: ports[2]! };
  const args = ["--sentinels", 2, "--sentinel-port", sentinel.port, "--dir", all];
  const supervisor = await startSupervisor(scope, ports[0], args);
  await ask(
    sentinel,
    "SENTINEL",
    "SET",
    "mymaster",
    "down-after-milliseconds",
    "60000",
    "parallel-syncs",
    "3",
  );
  await ask(sentinel, "SENTINEL", "FAILOVER", "mymaster");
  const file = `${all}/sentinel-1/sentinel.conf`;
  const isSwitched = (): boolean =>
    readFileSync(file, "utf8").includes(`known-replica mymaster 127.0.0.1 ${ports[0]}`);
  await eventually(isSwitched, START_MS, "the failover");
  await supervisor.stop();
  writeFileSync(`${dir}/sentinel.conf`, readFileSync(file, "utf8").replaceAll(`${all}/sentinel-1`, dir));
  store(release, "sentinel", dir, ports);
}

/**
 * Wraps a writer so that it is retried until it succeeds. Whether a node uses its journal depends on timing,
 * and the writer throws if the journal was not used.
 */
const retried =
  (write: (release: Release) => Promise<void>) =>
  async (release: Release): Promise<void> => {
    await eventually(() => write(release).then(() => true), START_MS, write.name);
  };

const release = RELEASES.find((each) => each === process.argv[2]);
if (release === undefined || process.env["SLOTMESH_CHECKOUT"] === undefined)
  throw new Error(
    `set SLOTMESH_CHECKOUT to a release's checkout, and name the release: ${RELEASES.join(", ")}`,
  );
rmSync(storedPath(release, ""), { recursive: true, force: true });
const writers: ((release: Release, scope: Scope) => Promise<void>)[] = [
  writeServer,
  writeInventory,
  writeCluster,
];
// 6c12dee has no AOF, no journals, no Sentinel and no declaration files.
if (release !== "6c12dee")
  writers.push(retried(writeAof), retried(writeNodesJournal), writeSentinel, writeDeclarations);
if (release === "e0e89448") writers.push(writeDialects, writeUsers, writeTlsCluster);
if (release === "d4308903") writers.push(writeSoloNode, writeHost);
if (release === "c039e5f9") writers.push(writeSettings, writeDeployment, writeFlushedAof);
if (release === "027e3374") writers.push(writeSettings, writeAckedShard, writeOpenedDirectories);
try {
  for (const write of writers) await write(release, scope);
} finally {
  await scope.close();
}

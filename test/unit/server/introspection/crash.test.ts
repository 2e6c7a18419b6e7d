// Tests crash handling outside client commands: wherever the WebAssembly engine traps, the node logs one
// crash report and stops. Also tests FaultDomain, which owns a node's timers, sockets and files and closes
// them on a crash.
import { describe, expect, test } from "bun:test";
import { readdirSync, readFileSync } from "node:fs";
import { FAULT_UNREACHABLE } from "../../../../assembly/abi.ts";
import { contained, FaultDomain } from "../../../../src/io/fault-domain.ts";
import { after, every, soon } from "../../../../src/io/clock.ts";
import { Config } from "../../../../src/config/config.ts";
import { applyLines } from "../../../../src/config/parse.ts";
import { Node } from "../../../../src/server/node.ts";
import { fileScope } from "../../../support/cleanup.ts";
import { Client } from "../../../support/client.ts";
import { eventually } from "../../../support/eventually.ts";
import { filesOpenIn } from "../../../support/system/open-files.ts";
import { freePort } from "../../../support/ports.ts";
import { tempDir } from "../../../support/temp.ts";

const scope = fileScope();

interface CrashFixture {
  readonly node: Node;
  readonly client: Client;
  /** Waits for the node to crash and returns its log. */
  report(): Promise<string>;
}

/** Starts a node in this process and connects a client to it. */
async function startNode(directives: Readonly<Record<string, string>> = {}): Promise<CrashFixture> {
  const port = await freePort();
  const dir = tempDir(scope);
  const settings = { "cluster-enabled": "no", save: "", hz: "100", ...directives, dir, logfile: "node.log" };
  const config = new Config();
  const lines = Object.entries({ ...settings, port: String(port) }).map(([name, value]) => {
    const words = [name, ...value.split(" ").filter(Boolean)];
    if (words.length === 1) words.push("");
    return { text: words.join(" "), words, where: "the test" };
  });
  applyLines(config, lines, { read: () => "", expand: () => [] });
  const node = new Node(config, false);
  const crashes: unknown[] = [];
  node.onCrash = (cause) => crashes.push(cause);
  await node.start();
  scope.defer(() => {
    if (!node.domain.hasEnded) node.stop();
  });
  const client = await Client.open(port);
  scope.defer(() => client.close());
  const report = async (): Promise<string> => {
    await eventually(() => crashes.length > 0, "the node crashes");
    await expect(Client.open(port)).rejects.toThrow();
    expect(crashes).toEqual([expect.any(WebAssembly.RuntimeError)]);
    return readFileSync(`${dir}/node.log`, "utf8");
  };
  return { node, client, report };
}

const NO_REQUEST = "Request: none, no client command was running";

describe("an engine trap crashes the node", () => {
  const trap = ({ memory }: Node): never => memory.fault(FAULT_UNREACHABLE);

  test("during active expiry", async () => {
    const { node, report } = await startNode();
    node.keys.expiry.expireCycle = () => trap(node);
    expect(await report()).toContain(NO_REQUEST);
  });

  test("during incremental freeing", async () => {
    const { node, report } = await startNode();
    node.keys.reclaim.release = () => trap(node);
    expect(await report()).toContain(NO_REQUEST);
  });

  test("while memory is returned to the operating system", async () => {
    const { node, report } = await startNode();
    node.layers.writes.idleMemory.step = () => trap(node);
    expect(await report()).toContain("at assembly/keyspace/fault/fault");
  });

  test("during BGSAVE, without leaving an RDB file", async () => {
    const { node, client, report } = await startNode();
    await client.ok("SET", "k", "v");
    node.layers.base.rdb.beginSlot = () => trap(node);
    client.ask("BGSAVE").catch(() => {});
    expect(await report()).toContain(NO_REQUEST);
    expect(readdirSync(node.directory)).toEqual(["node.log"]);
    await eventually(() => filesOpenIn(node.directory) === 0, "a background thread closes the file");
  });

  test("during a full sync to a replica", async () => {
    const { node, client, report } = await startNode();
    await client.ok("SET", "k", "v");
    node.layers.base.rdb.beginSlot = () => trap(node);
    client.ask("PSYNC", "?", -1).catch(() => {});
    expect(await report()).toContain(NO_REQUEST);
  });

  test("while it applies the replication stream", async () => {
    const master = await startNode();
    const { node, report } = await startNode({ replicaof: `127.0.0.1 ${master.node.port}` });
    await eventually(
      () => node.layers.base.role.isReplica && !node.layers.base.conditions.isMasterLinkDown.value,
      "the link to the master is up",
    );
    await eventually(
      () => !node.layers.base.conditions.isLoadingSync.value,
      "the replica has finished loading",
    );
    await master.client.ok("SET", "k", "v");
    node.keys.rename = () => trap(node);
    await master.client.ok("RENAME", "k", "k2");
    expect(await report()).toContain("from the master");
  });

  test("when a blocked client times out", async () => {
    const { node, client, report } = await startNode();
    node.layers.pubsub.blockedClients.unblockWithReply = () => trap(node);
    client.ask("BLPOP", "none", 0.01).catch(() => {});
    expect(await report()).toContain(NO_REQUEST);
  });

  test("when a connection is accepted or closed", async () => {
    const one = await startNode();
    one.node.clients.accept = () => trap(one.node);
    (await Client.open(one.node.port)).close();
    expect(await one.report()).toContain(NO_REQUEST);
    const other = await startNode();
    other.node.layers.execution.transactions.onClientClosed = () => trap(other.node);
    other.client.close();
    expect(await other.report()).toContain(NO_REQUEST);
  });
});

test("the crash report marks a section as unavailable if collecting it throws", async () => {
  const { node } = await startNode();
  node.clients.all = () => {
    throw new Error("damaged");
  };
  await eventually(() => node.domain.hasEnded, "the node crashes");
  const log = readFileSync(`${node.directory}/node.log`, "utf8");
  expect(log).toContain("Request: unavailable, Error: damaged");
  expect(log).toContain("SLOTMESH BUG REPORT END");
});

describe("FaultDomain", () => {
  test("reports only the first failure and runs no callbacks afterwards", async () => {
    const reported: unknown[] = [];
    const ran: string[] = [];
    const domain = new FaultDomain((cause) => reported.push(cause));
    const other = new FaultDomain(() => ran.push("never"));
    let later: () => void = () => {};
    domain.within(() => {
      every(1, () => ran.push("every"));
      after(1, () => ran.push("after"));
      soon(() => ran.push("soon"));
      later = contained(() => ran.push("later"));
      after(0, () => {
        throw new Error("first");
      });
    });
    domain.run(() => ran.push("before"), undefined, undefined);
    domain.fail("second");
    domain.fail("third");
    const passed = new Promise<void>((resolve) => {
      other.within(() => after(20, resolve));
    });
    later();
    domain.run(() => ran.push("run"), undefined, undefined);
    await passed;
    expect(reported).toEqual(["second"]);
    expect(ran).toEqual(["before"]);
  });

  test("aborts all resources that it owns, even if one abort throws", () => {
    const ended: string[] = [];
    const domain = new FaultDomain(() => {});
    domain.own({ abort: () => ended.push("one") });
    domain.own({
      abort: () => {
        throw new Error("stuck");
      },
    });
    domain.own({ abort: () => ended.push("other") });
    const gone = { abort: () => ended.push("gone") };
    domain.own(gone);
    domain.disown(gone);
    expect(() => domain.fail("why")).toThrow("stuck");
    expect(ended).toEqual(["one", "other"]);
  });

  test("immediately aborts a resource that is added after the failure", () => {
    const ended: string[] = [];
    const domain = new FaultDomain(() => domain.own({ abort: () => ended.push("in the failure handler") }));
    domain.fail("why");
    domain.own({ abort: () => ended.push("later") });
    expect(ended).toEqual(["in the failure handler", "later"]);
  });

  test("is inherited by nested callbacks and does not leak to other code", async () => {
    const reported: string[] = [];
    const domain = new FaultDomain((cause) => reported.push(String(cause)));
    const inner = (): void => {
      throw new Error("deep");
    };
    domain.within(() => {
      soon(() => after(0, () => soon(inner)));
    });
    expect(FaultDomain.current).toBeUndefined();
    await eventually(() => reported.length > 0, "the error is reported");
    expect(reported).toEqual(["Error: deep"]);
    expect(FaultDomain.current).toBeUndefined();
  });
});

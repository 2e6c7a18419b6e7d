// Tests `slotmesh cluster`. This command runs a supervisor process, which starts a whole cluster with one
// process per node and stops all nodes on Ctrl-C.
import { describe, expect, test } from "bun:test";
import { fileScope } from "../../support/cleanup.ts";
import { Client } from "../../support/client.ts";
import { clusterInfo, info, nodesOf, type NodeLine, untilAgreed } from "../../support/cluster.ts";
import { eventually } from "../../support/eventually.ts";
import { freePortRun } from "../../support/ports.ts";
import { type Child, spawn } from "../../support/process.ts";
import { MAIN, redisCli, ROOT, startRedis } from "../../support/servers.ts";
import { tempDir } from "../../support/temp.ts";

function isAlive(pid: number): boolean {
  try {
    process.kill(pid, 0);
    return true;
  } catch {
    return false;
  }
}

async function pidsOf(ports: readonly number[]): Promise<number[]> {
  const infos = await Promise.all(ports.map((port) => info(port, "server")));
  return infos.map((found) => Number(found["process_id"]));
}

/** Waits for the table of nodes, which is printed when the cluster is ready. */
async function untilTable(child: Child, ports: readonly number[]): Promise<void> {
  const isComplete = (): boolean => ports.every((port) => child.output.includes(String(port)));
  const isReady = async (): Promise<boolean> => {
    if (!child.isRunning) throw new Error(`the supervisor exited:\n${child.output}`);
    if (!isComplete()) return false;
    const states = await Promise.all(ports.map(async (port) => (await clusterInfo(port))["cluster_state"]));
    return (
      states.every((state) => state === "ok") &&
      (child.output.match(/\b(master|replica(?! of))\b/g)?.length ?? 0) >= ports.length
    );
  };
  await eventually(isReady, "the table of nodes is printed");
}

/** Returns consecutive free ports. */
async function portRun(count: number): Promise<[number, ...number[]]> {
  const first = await freePortRun(count);
  return [first, ...Array.from({ length: count - 1 }, (_, i) => first + 1 + i)];
}

describe("slotmesh cluster", () => {
  const scope = fileScope();

  /** Starts masters with one replica each. */
  function start(command: readonly string[], ports: readonly number[], dir = tempDir(scope)): Child {
    const args = ["--masters", ports.length / 2, "--replicas", 1, "--port", ports[0], "--dir", dir];
    return spawn(scope, [process.execPath, ...command, ...args.map(String)], { cwd: ROOT, group: true });
  }

  test("creates the cluster even if clients write to the nodes before they have met", async () => {
    const ports = await portRun(4);
    const child = start([MAIN, "cluster"], ports);
    const ready = new AbortController();
    const write = async (port: number): Promise<void> => {
      while (!ready.signal.aborted) {
        try {
          const client = await Client.open(port);
          for (let i = 0; i < 20; i++) void (await client.ask("SET", `key${i}`, 1));
          client.close();
        } catch {
          await Bun.sleep(5); // the node is not listening yet
        }
      }
    };
    const writing = ports.map(write);
    try {
      await untilTable(child, ports);
    } finally {
      ready.abort();
      await Promise.all(writing);
    }
    child.kill("SIGINT");
    await child.exited;
  });

  test("is ready when it prints the table, stops all nodes on a signal, and restarts with the same topology", async () => {
    const ports = await portRun(6);
    const [firstPort] = ports;
    const dir = tempDir(scope);

    const first = start([MAIN, "cluster"], ports, dir);
    await untilTable(first, ports);
    // Once the table is printed, every node must be ok, all slots covered and all replicas online.
    const before = await untilAgreed(ports);
    expect(before.filter(({ flags }) => flags.includes("master")).length).toBe(3);
    for (const port of ports)
      expect(await clusterInfo(port)).toMatchObject({
        cluster_state: "ok",
        cluster_slots_ok: "16384",
        cluster_size: "3",
      });
    for (const port of ports) {
      const slots = await redisCli(["-p", port, "cluster", "slots"]);
      for (const { id } of before) expect(slots).toContain(id);
    }
    for (const { port } of before.filter(({ flags }) => flags.includes("slave"))) {
      expect((await info(port, "replication"))["master_link_status"]).toBe("up");
    }
    expect(await redisCli(["--cluster", "check", `127.0.0.1:${firstPort}`])).toContain(
      "[OK] All 16384 slots covered.",
    );
    expect(await redisCli(["-c", "-p", firstPort, "set", "key", "value"])).toBe("OK\n");
    const output = await redisCli(["--cluster", "set-timeout", `127.0.0.1:${firstPort}`, "7000"]);
    expect(output).toContain("New node timeout set. 6 OK, 0 ERR.");

    const pids = await pidsOf(ports);
    expect(new Set(pids).size).toBe(6);
    first.kill("SIGINT");
    const ended = await first.exited;
    expect([0, 130]).toContain(ended.code);
    expect(ended.output).not.toMatch(/\bat .*\.[jt]s:\d+/);
    await eventually(() => !pids.some(isAlive), "all node processes have exited");

    const second = start([MAIN, "cluster"], ports, dir);
    await untilTable(second, ports);
    const after = await untilAgreed(ports);
    const identity = (nodes: readonly NodeLine[]): string[] =>
      nodes.map(({ id, port, slots }) => `${id} ${port} ${slots.join()}`).toSorted();
    expect(identity(after)).toEqual(identity(before));
    const timeout = await redisCli(["-p", firstPort + 5, "config", "get", "cluster-node-timeout"]);
    expect(timeout).toBe("cluster-node-timeout\n7000\n");
    const pidsAgain = await pidsOf(ports);
    await second.stop("SIGTERM");
    await eventually(() => !pidsAgain.some(isAlive), "all node processes have exited after SIGTERM");
  });

  test("bun run cluster starts a cluster, and killing one node leaves the other running", async () => {
    const ports = await portRun(2);
    const [master] = ports;
    const child = start(["run", "cluster"], ports);
    await untilTable(child, ports);
    const [survivor, victim] = (await pidsOf(ports)) as [number, number];
    process.kill(victim, "SIGKILL");
    await eventually(() => !isAlive(victim), "the killed node has exited");
    expect(await redisCli(["-p", master, "ping"])).toBe("PONG\n");
    expect(await nodesOf(master)).toHaveLength(2);
    await child.stop("SIGINT");
    await eventually(() => !isAlive(survivor), "the other node has exited");
  });

  test("nodes exit when the supervisor is killed", async () => {
    const ports = await portRun(2);
    const args = ["--masters", "2", "--replicas", "0", "--port", String(ports[0]), "--dir", tempDir(scope)];
    const child = spawn(scope, [process.execPath, MAIN, "cluster", ...args], { cwd: ROOT });
    await untilTable(child, ports);
    const pids = await pidsOf(ports);
    await child.stop("SIGKILL");
    await eventually(() => !pids.some(isAlive), "all node processes have exited");
  });

  test("SIGHUP stops the supervisor except under nohup; nodes ignore SIGHUP, and all processes ignore SIGALRM", async () => {
    for (const nohup of [[], ["nohup"]]) {
      const ports = await portRun(1);
      const args = ["--masters", "1", "--replicas", "0", "--port", String(ports[0]), "--dir", tempDir(scope)];
      const child = spawn(scope, [...nohup, process.execPath, MAIN, "cluster", ...args], { cwd: ROOT });
      await untilTable(child, ports);
      const pids = await pidsOf(ports);
      for (const pid of [child.pid, ...pids]) process.kill(pid, "SIGALRM");
      for (const pid of pids) process.kill(pid, "SIGHUP");
      expect(await pidsOf(ports)).toEqual(pids);
      child.kill("SIGHUP");
      if (nohup.length > 0) {
        expect(await pidsOf(ports)).toEqual(pids);
        expect(child.isRunning).toBe(true);
        child.kill("SIGTERM");
      }
      expect((await child.exited).code).toBe(0);
      await eventually(() => !pids.some(isAlive), "all node processes have exited");
    }
  });

  test("a port in use gives a clear error and leaves no node running", async () => {
    const ports = await portRun(4);
    const [firstPort] = ports;
    await startRedis(scope, {}, { port: firstPort + 2 });
    const child = start([MAIN, "cluster"], ports);
    const ended = await child.exited;
    expect(ended.code).toBe(1);
    expect(ended.output).toMatch(/in use/);
    expect(ended.output).toContain(String(firstPort + 2));
    for (const port of [firstPort, firstPort + 1, firstPort + 3]) {
      const reached = await Client.open(port).then(
        () => true,
        () => false,
      );
      expect(reached).toBe(false);
    }
  });
});

describe("slotmesh cluster with directives and files that suit one node", () => {
  const scope = fileScope();

  test("the nodes get consecutive metrics ports, and a dump in the directory is named", async () => {
    const [port, dir] = [await freePortRun(4), tempDir(scope)];
    await Bun.write(`${dir}/dump.rdb`, "");
    const flags = `--masters 2 --replicas 0 --port ${port} --metrics-port ${port + 2} --dir ${dir}`;
    const child = spawn(scope, [process.execPath, MAIN, "cluster", ...flags.split(" ")], { group: true });
    await child.waitForOutput("all 16384 slots served");
    expect(child.output).toContain(`${dir}/dump.rdb is not loaded`);
    for (const i of [0, 1])
      expect(await (await fetch(`http://127.0.0.1:${port + 2 + i}/metrics`)).text()).toContain(
        `tcp_port="${port + i}"`,
      );
  });
});

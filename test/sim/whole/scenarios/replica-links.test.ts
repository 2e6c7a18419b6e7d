// Replication links that break or are set up at an awkward moment.
import { expect, test } from "bun:test";
import { pickSeed } from "../../../support/random.ts";
import { luaComputingFor, simulate } from "../../io/simulation.ts";
import { Cluster } from "../cluster.ts";
import { attachReplica, scenario, startStandalone, untilInfo } from "../steps.ts";

test("a master closes the half-open link of a replica that has connected again", () => {
  simulate(pickSeed(), async (sim) => {
    const cluster = await Cluster.start(sim, { masters: 1, replicas: 1 });
    const [master, replica] = cluster.servers;
    // The master sends nothing between the RDB and the first ACK, so no reset reveals the crash.
    let heal: (() => void) | undefined;
    sim.onLog = (_host, text) => {
      if (text.startsWith("Full resync from master"))
        heal ??= sim.network.route(replica!.host, master!.host).cut();
    };
    replica!.kill();
    await master!.must("DEBUG", "CHANGE-REPL-ID"); // forces a full sync
    replica!.start();
    await sim.until(
      "the replica has loaded the RDB",
      async () => (await replica!.info("replication")).master_link_status === "up",
    );
    replica!.losePower();
    heal!();
    replica!.start();
    await cluster.untilHealthy(5000);
    expect((await master!.info("replication")).connected_slaves).toBe("1");
  });
});

test("a replica repeats PSYNC if its master is busy with a script", () => {
  simulate(pickSeed(), async (sim) => {
    const directives = { "busy-reply-threshold": 50 };
    const cluster = await Cluster.start(sim, { masters: 1, replicas: 1, directives });
    const [master, replica] = cluster.servers;
    replica!.kill();
    // The script begins after the master has answered PING and REPLCONF, while PSYNC is in transit.
    const route = sim.network.route(replica!.host, master!.host);
    let script: Promise<unknown> | undefined;
    sim.network.onBytes = (bytes) => {
      if (script !== undefined || !Buffer.from(bytes).includes("psync2")) return;
      route.extraDelayMs = 100;
      const compute = `for _ = 1, 2 do ${luaComputingFor(80)} end`;
      script = sim.sleep(10).then(() => master!.must("EVAL", compute, 0));
    };
    replica!.start();
    await sim.until("PSYNC is rejected", () => sim.lines.some((line) => /PSYNC.*-BUSY/.test(line)));
    await script;
    await master!.must("SET", "key", 1);
    await cluster.untilHealthy(5000);
    expect(await master!.call("WAIT", 1, 2000)).toBe(1);
  });
});

test("a replica notices that its master's machine restarted during the handshake", () => {
  simulate(pickSeed(), async (sim) => {
    const cluster = await Cluster.start(sim, { masters: 1, replicas: 1 });
    const [master, replica] = cluster.servers;
    replica!.kill();
    // The master receives PSYNC but never replies, and the replica has nothing more to send.
    sim.network.onBytes = (bytes) => {
      if (Buffer.from(bytes).includes("psync2"))
        sim.network.onBytes = () => void (master!.process!.isPaused = true);
    };
    replica!.start();
    await sim.until("the master is paused", () => master!.process!.isPaused);
    sim.network.onBytes = () => {};
    await sim.sleep(10);
    master!.losePower();
    master!.start();
    await cluster.untilHealthy(5000);
    expect((await replica!.info("replication")).master_link_status).toBe("up");
  });
});

scenario("CLIENT KILL finds the master before the first command of its stream", async (sim) => {
  const master = await startStandalone(sim, 1);
  const replica = await attachReplica(sim, await startStandalone(sim, 2), master);
  for (const sync of ["full", "partial"]) {
    await untilInfo(sim, replica, "replication", "master_link_status", "up");
    expect(await replica.must("CLIENT", "LIST", "TYPE", "master"), sync).toContain("flags=M");
    expect(await replica.must("CLIENT", "KILL", "TYPE", "master"), sync).toBe(1);
  }
});

// The values of INFO's counters and gauges.
import { expect } from "bun:test";
import { attachReplica, connect, scenario, startStandalone, untilInfo } from "../steps.ts";

scenario("INFO counts subscribed, watching and active clients", async (sim) => {
  const server = await startStandalone(sim, 1);
  for (const request of ["SUBSCRIBE c", "WATCH a b", "WATCH b c"])
    await server.connect().must(...request.split(" "));
  expect(await server.info("clients")).toMatchObject({
    pubsub_clients: "1",
    watching_clients: "2",
    total_watched_keys: "3",
    active_clients: "4",
  });
  await sim.sleep(1000);
  expect(await server.info("clients")).toMatchObject({ active_clients: "1" });
});

scenario("INFO counts expiry, slow commands, denials and disconnections", async (sim) => {
  const limits = { "client-query-buffer-limit": "1mb", "client-output-buffer-limit": "normal 100kb 0 0" };
  const server = await startStandalone(sim, 1, {
    ...limits,
    "slowlog-log-slower-than": 500_000,
  });
  for (const request of [
    "SET k v PX 10",
    "HSETEX h PX 10 FIELDS 2 a 1 b 2",
    "SETRANGE big 500000 x",
    "DEBUG SLEEP 0.6",
  ])
    await server.must(...request.split(" "));
  expect(await server.call("AUTH", "unknown", "wrong")).toStartWith("-WRONGPASS");
  // Both clients exceed a buffer limit and are disconnected.
  void (await server.connect().call("GET", "big"));
  void (await server.connect().call("SET", "k", "x".repeat(3 << 20)));
  await sim.sleep(2000);
  const counts = {
    expired_keys_active: "1",
    expired_subkeys_active: "2",
    slowlog_commands_count: "1",
    acl_access_denied_auth: "1",
    client_query_buffer_limit_disconnections: "1",
    client_output_buffer_limit_disconnections: "1",
  };
  const before = await server.info("stats");
  expect(before).toMatchObject(counts);
  expect(Number(before["slowlog_commands_time_ms_max"])).toBeWithin(599, 700);
  expect(Number(before["eventloop_duration_cmd_sum"])).toBeGreaterThan(599_000);
  await server.must("CONFIG", "RESETSTAT");
  await (await connect(server)).mustAll([["PING"], ["PING"], ["PING"]]);
  const after = await server.info("stats");
  expect(Object.keys(counts).filter((name) => after[name] !== "0")).toEqual(["acl_access_denied_auth"]); // as in Redis
  expect(after["avg_pipeline_length_sum"]).toBe("5");
});

scenario("INFO counts consecutive failed saves", async (sim) => {
  const server = await startStandalone(sim, 1);
  for (const [capacityBytes, failures] of [
    [0, "1"],
    [0, "2"],
    [Infinity, "0"],
  ] as const) {
    server.volume.capacityBytes = capacityBytes;
    await server.must("BGSAVE");
    await untilInfo(sim, server, "persistence", "rdb_saves_consecutive_failures", failures);
  }
});

scenario("INFO shows a past interruption of the master link", async (sim) => {
  const master = await startStandalone(sim, 1);
  const replica = await attachReplica(sim, await startStandalone(sim, 2), master);
  await sim.sleep(3100);
  expect(await replica.info("replication")).toMatchObject({
    master_total_sync_attempts: "1",
    master_link_up_since_seconds: "3",
    total_disconnect_time_sec: "0",
  });
  master.kill();
  await sim.sleep(5500);
  master.start();
  await untilInfo(sim, replica, "replication", "master_link_up_since_seconds", "10");
  const info = await replica.info("replication");
  expect(Number(info["total_disconnect_time_sec"])).toBeWithin(5, 10);
  expect(Number(info["master_total_sync_attempts"])).toBe(Number(info["master_current_sync_attempts"]) + 1);
});

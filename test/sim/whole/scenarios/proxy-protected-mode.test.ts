// Tests which clients a pool admits if it has no password.
import { expect } from "bun:test";
import { Process } from "../../io/scheduler.ts";
import { type PoolOptions, ProxyConnection, ProxyServer } from "../proxy.ts";
import { scenario, startCluster } from "../steps.ts";

scenario("a pool without a password refuses remote clients, unless it is opened explicitly", async (sim) => {
  const proxy = await ProxyServer.start(sim, (await startCluster(sim)).servers);
  const remote = new Process(sim.scheduler, "10.0.0.9");
  const remoteReply = async (options: PoolOptions): Promise<unknown> => {
    await proxy.configure(options);
    return await remote.within(() => new ProxyConnection(sim, proxy.host)).call("PING");
  };
  expect(await remoteReply({})).toMatch(/^-DENIED .*protected_mode: false/);
  expect(await (await proxy.connect()).must("PING")).toBe("PONG");
  expect(await remoteReply({ protected_mode: false })).toBe("PONG");
  expect(await remoteReply({ users: { default: "on nopass +ping" } })).toBe("PONG");
  expect(await remoteReply({ users: { app: "on >secret +ping" } })).toMatch(/^-NOAUTH/);
});

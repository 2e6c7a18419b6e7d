// Tests which clients a pool admits if it has no password.
import { expect } from "bun:test";
import { Process } from "../../io/scheduler.ts";
import { type PoolOptions, ProxyConnection, ProxyServer } from "../proxy.ts";
import { scenario, startCluster } from "../steps.ts";

scenario("a pool without a password refuses remote clients, unless it is opened explicitly", async (sim) => {
  const proxy = await ProxyServer.start(sim, (await startCluster(sim)).servers);
  const replyAt = async (host: string, options: PoolOptions): Promise<unknown> => {
    await proxy.configure({ protected_mode: undefined, ...options });
    const client = new Process(sim.scheduler, host);
    return await client.within(() => new ProxyConnection(sim, proxy.host)).call("PING");
  };
  const remoteReply = (options: PoolOptions): Promise<unknown> => replyAt("10.0.0.9", options);
  expect(await remoteReply({})).toMatch(/^-DENIED .*protected_mode: false/);
  expect(await replyAt("127.0.0.1", {})).toBe("PONG");
  expect(await remoteReply({ protected_mode: false })).toBe("PONG");
  expect(await remoteReply({ users: { default: "on nopass +ping" } })).toBe("PONG");
  expect(await remoteReply({ users: { app: "on >secret +ping" } })).toMatch(/^-NOAUTH/);
});

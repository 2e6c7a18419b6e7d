// The replies to SCRIPT KILL and to the killed script reach the proxy on different connections.
import { expect } from "bun:test";
import { scenario } from "../steps.ts";
import { run } from "./support/pinned.ts";
import { startBoth } from "./support/proxied.ts";

scenario("the request after SCRIPT KILL gets no BUSY, although the script's reply is late", async (sim) => {
  const { owner, proxy } = await startBoth(sim, {}, 0, { "busy-reply-threshold": "50" });
  const [caller, operator] = [await proxy.connect(2), await proxy.connect(2)];
  await run(operator, "SET n 0");
  const called = caller.call("EVAL", "while true do end", 0);
  await sim.sleep(5);
  expect(await operator.call("INCR", "n")).toStartWith("-BUSY");
  for (const socket of sim.network.sockets)
    if (socket.localAddress === owner.host && socket.remoteAddress === proxy.host) socket.extraDelayMs = 100;
  expect(await run(operator, "SCRIPT KILL, INCR n")).toEqual(["OK", 1]);
  expect(await called).toContain("Script killed by user");
});

// Tests that a blocking command is exempt from `timeout` on the node to which it is redirected.
import { expect, test } from "bun:test";
import { fileScope } from "../../support/cleanup.ts";
import { startScriptedServer } from "../../support/connections/scripted-server.ts";
import { eventually } from "../../support/eventually.ts";
import { startInProcessProxy } from "../../support/proxy/proxy.ts";
import { encodeAddress } from "./fake-node.ts";

const scope = fileScope();

test("a redirected BLPOP cannot time out", async () => {
  const target = startScriptedServer(scope, (chunk) =>
    "-ERR ask the seed\r\n".repeat(chunk.split(/CLUSTER|HELLO/).length - 1),
  );
  const seed = startScriptedServer(scope, (chunk): string =>
    [...chunk.matchAll(/\*\d+\r\n\$\d+\r\n(\w+)/g)]
      .map(([, name]) => {
        if (name === "CLUSTER")
          return `*1\r\n*4\r\n:0\r\n:16383\r\n${encodeAddress(seed.port)}${encodeAddress(target.port)}`;
        return name === "COMMAND" ? "*0\r\n" : `-ASK 1 127.0.0.1:${target.port}\r\n`;
      })
      .join(""),
  );
  const proxy = await startInProcessProxy(scope, { cluster: [`127.0.0.1:${seed.port}`], timeout: 120_000 });
  const client = await proxy.connect();
  const popped = client.ask("BLPOP", "list", 0).catch(String);
  await eventually(() => target.received.includes("BLPOP"));
  const node = proxy.proxy.pools[0]!.set.nodes.find(({ address }) => address?.port === target.port)!;
  await eventually(() => !node.isUnresponsive(-1), "no request that can time out is in flight");
  proxy.proxy.stop();
  expect(await popped).toContain("closed");
});

// Tests when a migration link answers NOAUTH with `requirepass`.
import { expect, test } from "bun:test";
import { FLAG_FAIL } from "../../../../src/cluster/bus/message.ts";
import { createNode } from "../../../../src/cluster/node.ts";
import type { ClusterState } from "../../../../src/cluster/state.ts";
import type { NodeTls } from "../../../../src/server/connections/tls.ts";
import { openMigrationLink } from "../../../../src/server/migration/atomic/migration-link.ts";
import { fileScope } from "../../../support/cleanup.ts";
import { start } from "../../../support/config/configuration.ts";
import { startScriptedServer } from "../../../support/connections/scripted-server.ts";

const scope = fileScope();

test.each([
  ["is still flagged FAIL, but answers on the bus", FLAG_FAIL, 1],
  ["has just joined, and gets its bus link a moment later", 0, 2],
])("a migration link logs in to a member that %s", async (_, flags, pingsUntilLinked) => {
  const peer = createNode("a".repeat(40), 1, flags, 0);
  let pings = 0;
  const server = startScriptedServer(scope, (chunk) => {
    if (!chunk.includes("PING")) return "+OK\r\n";
    peer.linkUp = ++pings >= pingsUntilLinked;
    return "-NOAUTH\r\n";
  });
  Object.assign(peer, {
    ip: server.host,
    port: server.port,
    link: 1,
    linkCreatedAtMs: 1,
    pongReceivedAtMs: 2,
  });
  const state = { nodes: new Map([[peer.id, peer]]), links: new Map(), options: { nodeTimeoutMs: 60_000 } };
  const tls = { contextFor: () => undefined } as unknown as NodeTls;
  const { promise, resolve } = Promise.withResolvers<string>();
  const link = openMigrationLink(
    { config: start(["--requirepass", "secret"]), tls },
    state as unknown as ClusterState,
    peer,
    {
      canUseRequirepass: true,
      connected: () => resolve("connected"),
      onLine: resolve,
      closed: resolve,
    },
  );
  scope.defer(() => link.close());
  expect([await promise, pings]).toEqual(["connected", pingsUntilLinked]);
  expect(server.received).toContain("secret");
});

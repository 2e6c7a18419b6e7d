// Runs a conformance stream over an intercepted connection. The real server is the reference, as it is over TCP.
import { startServer } from "../../../src/embed/index.ts";
import { Scope } from "../../support/cleanup.ts";
import { Client } from "../../support/client.ts";
import { type PeerName, startPeer } from "../../support/peers.ts";
import { ownAllSlots, startRedis } from "../../support/servers.ts";
import { compareState } from "./state.ts";
import type { Mode, Step } from "./step.ts";
import { compareStream, report } from "./stream.ts";

/** Returns a failure report, or undefined if the servers behave the same. */
export async function compareInMemory(
  steps: readonly Step[],
  mode: Mode,
  { peer, state = true }: { readonly peer?: PeerName; readonly state?: boolean },
): Promise<string | undefined> {
  const flags = {
    "cluster-enabled": mode === "cluster" ? "yes" : "no",
    "enable-debug-command": "yes",
    "repl-diskless-sync-delay": 0,
  };
  const scope = new Scope();
  try {
    const real = await (peer === undefined ? startRedis(scope, flags) : startPeer(scope, peer, flags));
    await using server = await startServer({
      intercept: "redis://conformance.invalid",
      realServers: `127.0.0.1:${real.port}`,
      config: { ...flags, ...(peer && { "compat-version": 8 }) },
    });
    const inMemory = { connect: () => Client.open(server.port, { host: server.host }) };
    if (mode === "cluster") await Promise.all([real, inMemory].map(ownAllSlots));
    const pair = { theirs: await real.connect(), ours: await inMemory.connect(), peer };
    const differences = await compareStream(pair, steps, mode);
    if (differences.length === 0 && state) differences.push(...(await compareState(pair)));
    return differences.length === 0 ? undefined : report(differences);
  } finally {
    await scope.close();
  }
}

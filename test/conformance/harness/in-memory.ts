// Runs a conformance stream over an intercepted connection. The real server is the reference, as it is over TCP.
import { startServer } from "../../../src/embed/index.ts";
import { Scope } from "../../support/cleanup.ts";
import { Client } from "../../support/client.ts";
import { type PeerName, startPeer } from "../../support/peers.ts";
import { ownAllSlots } from "../../support/servers.ts";
import { compareState } from "./state.ts";
import type { Mode, Step } from "./step.ts";
import { compareStream, report } from "./stream.ts";

/** Returns a failure report, or undefined if the servers behave the same. */
export async function compareInMemory(
  steps: readonly Step[],
  mode: Mode,
  { judge = "redis", state = true }: { readonly judge?: PeerName; readonly state?: boolean },
): Promise<string | undefined> {
  const flags = {
    "cluster-enabled": mode === "cluster" ? "yes" : "no",
    "enable-debug-command": "yes",
  };
  const scope = new Scope();
  try {
    const real = await startPeer(scope, judge, flags);
    await using server = await startServer({
      intercept: "redis://conformance.invalid",
      realServers: `127.0.0.1:${real.port}`,
      config: flags,
    });
    const inMemory = { connect: () => Client.open(server.port, { host: server.host }) };
    if (mode === "cluster") await Promise.all([real, inMemory].map(ownAllSlots));
    const pair = { theirs: await real.connect(), ours: await inMemory.connect() };
    const differences = await compareStream(pair, steps);
    if (differences.length === 0 && state) differences.push(...(await compareState(pair)));
    return differences.length === 0 ? undefined : report(differences);
  } finally {
    await scope.close();
  }
}

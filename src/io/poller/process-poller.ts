// The poller of this process. Only the `server`, `sentinel` and `proxy` commands enable it.
import type { FaultDomain } from "../fault-domain.ts";
import { environment } from "../process.ts";
import { canUseTrick } from "../runtime-tricks.ts";
import { builtin } from "../runtime.ts";
import { StartError } from "../serving/start-error.ts";
import { elapsedMs, replaceTime, setImmediate, startTimeout } from "../time/real-time.ts";
import { openEpoll } from "./epoll.ts";
import { PendingTimeouts } from "./pending-timeouts.ts";
import { Poller } from "./poller.ts";
import type { GroupListener } from "./socket-group.ts";

/** Below this rate, the poller saves too little to pay for its own wakeups. */
const BUSY_READS_PER_SECOND = 1000;

export let poller: Poller | undefined;

/** Enables the poller where it is supported. Throws a StartError if `SLOTMESH_POLLER` is invalid. */
export function enablePoller(): void {
  const mode = environment("SLOTMESH_POLLER") || "auto";
  if (!["auto", "always", "never"].includes(mode))
    throw new StartError(`SLOTMESH_POLLER must be auto, always or never, not ${JSON.stringify(mode)}`);
  // `always` also applies to an untested Bun. With runtime tricks off, `openEpoll` has no FFI.
  const sockets = mode === "always" || (mode === "auto" && canUseTrick("poller")) ? openEpoll() : undefined;
  if (sockets === undefined) return;
  const { drainMicrotasks } = builtin("bun:jsc");
  const readsPerSecond = mode === "always" ? 0 : BUSY_READS_PER_SECOND;
  const timeouts = new PendingTimeouts({ elapsedMs, startTimeout });
  poller = new Poller({ sockets, timeouts, elapsedMs, setImmediate, drainMicrotasks, readsPerSecond });
  replaceTime({ setImmediate: poller.setImmediate, startTimeout: timeouts.startTimeout });
}

/** Notifies `listener`, in its fault domain, of each group of sockets that the poller handles together. */
export function listenToGroups(domain: FaultDomain, listener: GroupListener): void {
  if (poller === undefined) return;
  const begin = listener.beginGroup.bind(listener);
  const end = listener.endGroup.bind(listener);
  poller.groupListener = {
    beginGroup: (input, length) => domain.run(begin, input, length),
    endGroup: () => domain.run(end, undefined, undefined),
  };
}

// Gives `slotmesh server` its bucket. After another server has taken over, the process starts a new node that waits
// for the lease. If it exited, its supervisor would restart it, and it would ask for the lease again.
import type { Config } from "../config/config.ts";
import { FatalConfigError } from "../config/lines.ts";
import type { RunTimeChanges } from "../embed/open/record.ts";
import { applyDirectives, ChangeTracker } from "../embed/open/run-time-changes.ts";
import { pause } from "../io/clock.ts";
import { pathAndReasonOf } from "../io/disk.ts";
import type { Log } from "../io/serving/log.ts";
import { socketsReleased } from "../io/sockets.ts";
import type { Node } from "../server/node.ts";
import { attachS3Bucket } from "../server/persistence/bucket/attach.ts";

interface BucketProcess {
  readonly isFirst: boolean;
  isExitRequested(): boolean;
  readConfig(): Config;
  /** Resolves when the next node serves. */
  runNext(config: Config): Promise<void>;
}

const RETRY_MS = 5000;

/** What clients have changed in the previous nodes. Otherwise a password of CONFIG SET would vanish without a restart. */
let changes: RunTimeChanges = {};

async function standBy({ readConfig, runNext }: BucketProcess, log: Log): Promise<void> {
  await socketsReleased();
  for (let reported = ""; ; await pause(RETRY_MS))
    try {
      const config = readConfig();
      applyDirectives(config, changes);
      return await runNext(config);
    } catch (error) {
      // The text of a rejected line may contain a password.
      const reason = error instanceof FatalConfigError ? error.reason : pathAndReasonOf(error);
      if (reason !== reported) log.warn(`The standby cannot start, and keeps trying: ${reason}`);
      reported = reason;
    }
}

/** Call it when the node has its handlers for a crash and a shutdown. Throws a StartError. */
export function serveBucket(node: Node, owner: BucketProcess): void {
  const { isFirst, isExitRequested } = owner;
  const tracker = node.domain.within(() => new ChangeTracker(node, changes));
  const { onCrash, onShutdown } = node;
  let hasYielded = false;
  const replaceNode = (): void => {
    node.log.warn("Waiting as a standby until the bucket is free");
    changes = tracker.changes(false) ?? {};
    node.domain.abort();
    void standBy(owner, node.log);
  };
  const yieldLease = (): void =>
    node.shutdown.request(
      { save: false, now: true, force: false },
      (error) => (hasYielded = error === undefined),
    );
  const bucket = attachS3Bucket(
    node.layers,
    {},
    { mayRequestTakeover: isFirst, timeoutMs: Infinity, onTakeoverRequested: yieldLease },
  );
  node.onCrash = (cause) =>
    bucket.lossText === undefined || isExitRequested() ? onCrash(cause) : replaceNode();
  node.onShutdown = () => {
    if (!hasYielded || isExitRequested()) return onShutdown();
    node.stop();
    replaceNode();
  };
}

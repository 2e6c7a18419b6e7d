// Runs a PSYNC replicator in the test's process, without the plan and the checks of an import.
import { surveyDeployment } from "../../../src/copy/deployment.ts";
import type { Replicator } from "../../../src/copy/follow/model.ts";
import { followWithPsync } from "../../../src/copy/follow/psync/replicator.ts";
import { SelectingSink, Selection, type SelectionOptions } from "../../../src/copy/selection.ts";
import { overrideSink } from "../../../src/copy/sinks.ts";
import { ValueDecoder } from "../../../src/copy/source/values.ts";
import { TargetWriter } from "../../../src/copy/target/writer.ts";
import type { Target } from "../../../src/client/resp-client.ts";
import type { TestDeployment } from "./deployments.ts";
import type { Request } from "./keyed-client.ts";

const decoder = new ValueDecoder();

export interface TestFollowOptions extends SelectionOptions {
  /** Default: the source's default user. */
  readonly entry?: Target;
  /** Writes that the target receives before the first copy. */
  readonly targetWrites?: readonly Request[];
  readonly largeValueBytes?: number;
  /** Awaited after each chunk of the snapshot. */
  readonly afterChunk?: () => Promise<void>;
}

/** Empties the target, and calls `use` once the first copy has started. */
export async function withReplicator(
  source: TestDeployment,
  target: TestDeployment,
  options: TestFollowOptions,
  use: (replicator: Replicator) => Promise<void>,
): Promise<void> {
  const { targetWrites = [], largeValueBytes } = options;
  await target.empty();
  await target.client.mustAll(targetWrites);
  const [from, to] = await Promise.all([
    surveyDeployment(options.entry ?? source.target),
    surveyDeployment(target.target),
  ]);
  await decoder.adaptTo(to);
  const writer = await TargetWriter.open(to);
  const selection = new Selection(options);
  const sink = overrideSink(new SelectingSink(selection, writer), {
    ready: () => writer.ready().then(options.afterChunk),
  });
  const replicator = followWithPsync({
    source: from,
    decoder,
    selection,
    sink,
    writer,
    largeValueBytes,
    hasOtherKeys: targetWrites.length > 0,
  });
  try {
    await use(replicator);
  } finally {
    replicator.close();
    await writer.flushed().catch(() => {}); // the next test must not receive this replicator's writes
    writer.close();
  }
}

/** Calls `during` while the target postpones all writes, so that the replicator lags. */
export async function whileStalled(target: TestDeployment, during: () => Promise<unknown>): Promise<void> {
  await target.onMasters("CLIENT", "PAUSE", 600_000, "WRITE");
  await during().finally(() => target.onMasters("CLIENT", "UNPAUSE"));
}

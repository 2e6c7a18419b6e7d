// Fills the slots that `slotmesh recover` has found without a copy. It writes no key of another slot and overwrites
// nothing, so it can be repeated, and it keeps the newer keys that a master had already imported.
import { SLOT_COUNT } from "../../../assembly/abi.ts";
import { countSlots } from "../../admin/node-view.ts";
import type { OperatorUi } from "../../admin/operator-ui.ts";
import type { RecoveryPlan } from "../../admin/recovery/plan.ts";
import type { Fill, FillTarget } from "../../admin/recovery/recover.ts";
import { bytesOf } from "../../base/byte-text.ts";
import { count, librariesText, sizeText } from "../../base/numbers.ts";
import { addressText } from "../../client/address.ts";
import { NodeReplyError, OperatorError } from "../../client/errors.ts";
import { FLAG_MYSELF } from "../../cluster/bus/message.ts";
import { VERSION } from "../../config/version.ts";
import { nowMs } from "../../io/clock.ts";
import type { StoredIndex } from "../../rdb/indexes/stored-index.ts";
import { earliestClock, withClocks } from "../clocks.ts";
import { type CompletenessOptions, requireSupported, requireWhole } from "../completeness.ts";
import { withMasters } from "../connected-masters.ts";
import type { CopiedShard } from "../deployment.ts";
import { namesText } from "../index-names.ts";
import { layoutOf, ownsDatabase } from "../key-slots.ts";
import { type KeySink, warningLine } from "../model.ts";
import { withProgress } from "../progress.ts";
import { SelectingSink, Selection } from "../selection.ts";
import { overrideSink } from "../sinks.ts";
import { copiedWords, synonymUpdates } from "../source/indexes.ts";
import { findAofs, readNodesConf } from "../source/stored/aof/discovery.ts";
import { filteredSink, inSlots } from "../source/stored/file-keys.ts";
import { openPaths } from "../source/stored/open.ts";
import { StreamSplitter } from "../source/stream-pieces.ts";
import { ValueDecoder } from "../source/values.ts";
import { requireDatabases, requirePermissions, requireValueSupport } from "../target/checks/abilities.ts";
import { checkCapacity } from "../target/checks/capacity.ts";
import { IndexOwner } from "../target/index-owner.ts";
import { KeepingSink } from "../target/keeping-sink.ts";
import { UNFINISHED_SOURCE } from "../target/marker.ts";
import { NeedsSink } from "../target/needs.ts";
import { TargetWriter } from "../target/writer.ts";
import { findOrigin } from "./origin.ts";
import { SourceCheck } from "./source-check.ts";

const MEMORY_REMEDY = "Raise that limit, or first start the lost hosts with empty directories";

export interface FillOptions extends Pick<CompletenessOptions, "allowsPartial"> {
  /** A backup directory, an RDB file, a directory with AOFs, or an `s3://` URL. */
  readonly path: string;
  /** True to only warn if the keys do not seem to fit. Default: false. */
  readonly skipsMemoryCheck?: boolean | undefined;
  /** See `SelectionOptions`. */
  readonly skipsUnsupported?: boolean;
}

/** Reads the whole backup, and writes nothing. Rejects with an OperatorError, a DiskError or a BucketError. */
export async function prepareFill(
  { path, skipsMemoryCheck, skipsUnsupported = false, allowsPartial }: FillOptions,
  targets: readonly FillTarget[],
  { survivorIds, lost }: RecoveryPlan,
  ui: OperatorUi,
): Promise<Fill> {
  const splitter = new StreamSplitter();
  const decoder = new ValueDecoder(splitter);
  const paths = pathsOfLostNodes(path, survivorIds);
  const source = await openPaths(paths, undefined, decoder, ui);
  const { point, warnings } = findOrigin(source, paths, [...survivorIds, ...lost.map(({ id }) => id)]);
  const deployment = await withClocks({
    entry: targets[0]!.target,
    isCluster: true,
    shards: targets.map(shardOf),
  });
  await decoder.adaptTo(deployment);
  const layout = layoutOf(deployment.shards);
  const slots = targets.flatMap((target) => target.slots);
  // A surviving shard has the current libraries and indexes. The pattern leaves out those of the backup.
  const isTotalLoss = countSlots(slots) === SLOT_COUNT;
  const selection = new Selection({ match: isTotalLoss ? undefined : bytesOf("**"), skipsUnsupported });
  const read = (verb: string, sink: KeySink, keys: () => number): Promise<void> =>
    withProgress(
      ui,
      verb,
      () => ({ keys: keys(), bytes: source.fraction * source.sizeBytes, fraction: source.fraction }),
      () => source.read(filteredSink(sink, inSlots(slots, layout))),
    );

  const needs = new NeedsSink(nowMs() + (earliestClock(deployment.shards)?.ms ?? 0), layout);
  const check = new SourceCheck(selection, needs, deployment);
  // The indexes of a pinned database were lost with its slot.
  const index = (entry: StoredIndex): void =>
    ownsDatabase({ ...layout, slots }, entry.database) === true
      ? check.indexes.add(entry)
      : check.index(entry);
  const isFilled = (slot: number): boolean => slots.some(({ start, end }) => start <= slot && slot <= end);
  const gap = (text: string, affected?: readonly number[]): void => {
    if (affected?.some(isFilled) !== false) check.gap(text);
  };
  await read("checking", overrideSink(check, { index, gap }), () => needs.keys);
  if (check.isUnfinished) check.gap(UNFINISHED_SOURCE);
  requireWhole([...check.gaps, ...warnings], { allowsPartial });
  const indexes = check.indexes.copied();
  splitter.isFirstRead = false;
  const memoryLines = await withMasters(deployment, async (masters) => {
    for (const require of [requirePermissions, requireDatabases, requireValueSupport])
      await Promise.all(masters.map((master) => require(master, needs)));
    return await checkCapacity(masters, needs, { isEmpty: false, skipsMemoryCheck, remedy: MEMORY_REMEDY });
  });
  const [description, ...aofLines] = source.description.split("\n");
  const planLines = [
    `Fill the slots without a copy with ${count(needs.keys - needs.expiredKeys, "key")} (${sizeText(needs.bytes)}) from ${description}.`,
    ...aofLines,
    isTotalLoss
      ? `Load ${librariesText(needs.libraries.size)}.`
      : "Keep the function libraries and search indexes of the surviving nodes.",
    ...(indexes.length > 0 ? [`Create the ${namesText(...indexes)}.`] : []),
    ...memoryLines,
    ...[...check.warnings, ...check.indexes.skipped, ...warnings].map(warningLine),
  ];

  const run = async (): Promise<void> => {
    const writer = await TargetWriter.open(deployment);
    try {
      await writer.sendToAll(0, ["CLUSTER", "RECOVER", "FILL"]);
      await read("filling", new SelectingSink(selection, new KeepingSink(writer)), () => writer.keys);
      await writer.confirm();
    } finally {
      writer.close();
    }
    ui.printLine(`Restored ${count(writer.keys, "key")} from the backup.`);
    // The other masters copy the definitions of database 0 from the first one, as soon as they accept writes.
    for (const copied of indexes)
      await new IndexOwner(deployment, copied.database)
        .connect(async (master) => {
          await master.ask("CLUSTER", "RECOVER", "FILL");
          await master.ask("SELECT", copied.database);
          await master.ask("FT.CREATE", ...copiedWords(copied).map(bytesOf));
          for (const words of synonymUpdates(copied)) await master.ask("FT.SYNUPDATE", ...words.map(bytesOf));
          for (const alias of copied.definition.aliases)
            await master.ask("FT.ALIASADD", bytesOf(alias), bytesOf(copied.name));
        })
        .catch((error: unknown) => {
          if (!(error instanceof NodeReplyError)) throw error;
          if (error.reply.includes("Index already exists")) return;
          requireSupported([error.message], skipsUnsupported);
          ui.printLine(warningLine(error.message));
        });
  };
  return { point, planLines, run };
}

/** Leaves out the survivors' AOFs. After an interrupted run, they would count as the current ones of the lost shards. */
export function pathsOfLostNodes(path: string, survivorIds: readonly string[]): string[] {
  const aofs = findAofs(path);
  const isLost = (aof: string): boolean =>
    !readNodesConf(aof)?.nodes.some(({ id, flags }) => flags & FLAG_MYSELF && survivorIds.includes(id));
  const lost = aofs.filter(isLost);
  if (aofs.length > 0 && lost.length === 0) throw new OperatorError(`${path} has no AOF of a lost node`);
  return lost.length > 0 ? lost : [path];
}

const shardOf = (master: FillTarget): CopiedShard => ({
  ...master,
  address: addressText(master.target),
  openSlots: [],
  migratingSlots: [],
  product: "slotmesh",
  version: VERSION,
  pinsDatabases: true,
});

// The target of a restore or an import, from the checks before the first write to the count check after the last.
import { count } from "../../base/numbers.ts";
import { NodeReplyError, OperatorError } from "../../client/errors.ts";
import { readOptionalInfo } from "../../client/info.ts";
import { parseRedirect } from "../../client/redirect.ts";
import { nowMs } from "../../io/clock.ts";
import { digest } from "../../io/hash.ts";
import { randomHex } from "../../io/random.ts";
import { type ConnectedMaster, withMasters } from "../connected-masters.ts";
import type { Deployment } from "../deployment.ts";
import {
  differingLibraries,
  requireDatabases,
  requireMaster,
  requirePermissions,
  requireValueSupport,
} from "./checks/abilities.ts";
import { checkCapacity } from "./checks/capacity.ts";
import { countKeys, readEvictions } from "./checks/contents.ts";
import { checkCount, type CountCheck, type ExpectedKeys } from "./checks/count.ts";
import { type Marker, MARKER_KEY, MARKER_NAME, markerText, parseMarker } from "./marker.ts";
import type { Needs } from "./needs.ts";
import { RERUN } from "./routing/errors.ts";
import { TargetWriter } from "./writer.ts";

export type { CountCheck, ExpectedKeys };

const RUN_ID_BYTES = 8;

export interface DestinationOptions {
  readonly replaces: boolean;
  /** True to accept a target that has data and clients, and to overwrite nothing. Default: false. */
  readonly keepsExisting?: boolean | undefined;
  /** True to only warn if the data does not seem to fit. Default: false. */
  readonly skipsMemoryCheck?: boolean | undefined;
  /** True to let the target evict keys, including its own. Default: false. */
  readonly allowsEviction?: boolean | undefined;
  /** Resolves to the part of the source's keys that the target lacks, from 0 to 1. Default: 0. */
  readonly measureAbsentShare?: () => Promise<number>;
  /** Identifies the source and the selection. Only a run with the same fingerprint may resume an interrupted run. */
  readonly fingerprint: string;
  /** False to treat the keys of an interrupted run like any other keys of the target. Default: true. */
  readonly resumes?: boolean;
  readonly operation: "restore" | "import";
}

/** Rejects with an OperatorError if the target cannot take the source. Writes nothing. */
export function prepareDestination(
  deployment: Deployment,
  needs: Needs,
  options: DestinationOptions,
): Promise<Destination> {
  return withMasters(deployment, async (masters) => {
    for (const check of [requireMaster, requirePermissions, requireDatabases, requireValueSupport])
      await Promise.all(masters.map((master) => check(master, needs)));
    const state = await readState(masters, options);
    const lines = [stateLine(state, options)];
    if (!acceptsData(options) && !state.isRerun) await requireNoOtherLibraries(masters, needs, options);
    const isGuarded = !state.marker.wasEmpty && options.allowsEviction !== true;
    const hidden = masters.find(({ product }) => product === undefined);
    if (isGuarded && state.keys > 0 && hidden !== undefined)
      throw new OperatorError(
        `${hidden.address} denies INFO, so it could evict its own keys unnoticed. Allow +info for its user, or pass --allow-eviction.`,
      );
    const measureAbsentShare = isGuarded ? (options.measureAbsentShare ?? (async () => 0)) : undefined;
    lines.push(
      ...(await checkCapacity(masters, needs, { ...options, isEmpty: state.keys === 0, measureAbsentShare })),
    );
    return new Destination(deployment, options, state, lines, await readRunId(masters, options));
  });
}

/** True if the target has no keys, or an interrupted run with these options has begun there. */
export const isEmptyOrRerun = (deployment: Deployment, options: DestinationOptions): Promise<boolean> =>
  withMasters(deployment, async (masters) => {
    for (const check of [requireMaster, requirePermissions])
      await Promise.all(masters.map((master) => check(master)));
    const { keys, isRerun } = await readState(masters, options);
    return keys <= 0 || isRerun;
  });

export class Destination {
  #isReleased = false;
  #run: { readonly writer: TargetWriter; readonly evictions: ReadonlyMap<string, number> } | undefined;

  constructor(
    private readonly deployment: Deployment,
    private readonly options: DestinationOptions,
    private readonly state: State,
    /** Describes the target's contents, followed by any warnings. */
    readonly planLines: string[],
    private readonly plannedRunId: string | undefined,
  ) {}

  /** True if the target had no keys before the first run. All of its keys then stem from this operation. */
  get wasEmpty(): boolean {
    return this.state.marker.wasEmpty;
  }

  /** True if an earlier run of the same command was interrupted. */
  get isRerun(): boolean {
    return this.state.isRerun;
  }

  /** The value of the marker key. */
  get markerText(): string {
    return markerText(this.state.marker);
  }

  /** True once `release` was called. */
  get isReleased(): boolean {
    return this.#isReleased;
  }

  /** Stores the marker. The caller must close the writer if it does not reach `finish`. */
  async begin(): Promise<TargetWriter> {
    const evictions = await withMasters(this.deployment, async (masters) => {
      // The operator may have confirmed the plan long after it was made.
      if (this.wasEmpty && this.state.keys === 0 && (await readState(masters, this.options)).keys > 0)
        throw new OperatorError("the target is no longer empty. Nothing was written.");
      if ((await readRunId(masters, this.options)) !== this.plannedRunId && (await countKeys(masters)) > 0)
        throw new OperatorError(
          "the target has restarted or was replaced since the plan. Nothing was written. Run the command again for a new plan.",
        );
      return await readEvictions(masters);
    });
    const writer = await TargetWriter.open(this.deployment);
    this.#run = { writer, evictions };
    if (!this.wasEmpty) this.#protectOwnKeys(writer);
    writer.allowsEviction = this.options.allowsEviction === true;
    if (!this.isRerun) {
      // A user who could not remove the marker is refused before the first write.
      writer.setMarker(undefined);
      await writer.flushed();
    }
    writer.setMarker(markerText(this.state.marker));
    await writer.flushed();
    return writer;
  }

  /** Removes the marker for good, because clients may use the target from now on. A rerun then needs `--replace`. */
  async release(): Promise<void> {
    const { writer } = this.#run!;
    if (this.#isReleased) return;
    await this.#requireOwnMarker(writer);
    this.#isReleased = true;
    this.#protectOwnKeys(writer);
    writer.setMarker(undefined);
    await writer.flushed();
  }

  /**
   * Waits for all writes, removes the marker, counts the keys and closes the writer. Rejects after a failover.
   * @param expected default: the number of keys that the writer has written
   */
  async finish(expected?: number | ExpectedKeys): Promise<CountCheck> {
    const { writer, evictions } = this.#run!;
    const keys = expected ?? writer.keys;
    try {
      await writer.confirm();
      await this.#requireOwnMarker(writer);
      writer.setMarker(undefined);
      await writer.flushed();
      const check = await checkCount(this.deployment, {
        expected: typeof keys === "number" ? { least: keys, most: keys } : keys,
        wasEmpty: this.wasEmpty,
        evictions,
        allowsEviction: this.options.allowsEviction === true,
        mayHaveExpired: () => writer.mayHaveExpired(),
      });
      if (!check.ok && (check.foundKeys < check.leastKeys || check.evictedKeys > 0))
        await this.#allowRerun(writer);
      // Without evictions, clients have shortened these values.
      return check.evictedKeys > 0 ? await removeShortKeys(writer, check) : check;
    } catch (error) {
      await this.#allowRerun(writer);
      throw error;
    } finally {
      writer.close();
    }
  }

  #protectOwnKeys(writer: TargetWriter): void {
    if (this.options.allowsEviction !== true) writer.avoidEviction();
  }

  /** Two simultaneous runs can both add the pieces of a list or a string, which the count check would not notice. */
  async #requireOwnMarker(writer: TargetWriter): Promise<void> {
    const [own, found] = [this.state.marker, await writer.readMarker()];
    if (found?.digest === own.digest && found.runId !== own.runId)
      throw new OperatorError(
        `the same ${own.operation} was started again while this one was running, so values may be damaged. Let the other one end, then ${RERUN}.`,
      );
    // Simultaneous runs with --replace and different sources are harmless, and remove each other's marker.
    const mayBeGone = this.#isReleased || this.options.allowsEviction === true;
    if (found === undefined && !mayBeGone && (!acceptsData(this.options) || writer.hasAppended))
      throw new OperatorError(
        `the key ${MARKER_NAME} has vanished from the target, so keys may be lost or damaged. The target was flushed, has evicted keys, or received another restore or import meanwhile. Remove that cause, then ${RERUN}.`,
      );
  }

  async #allowRerun(writer: TargetWriter): Promise<void> {
    if (this.#isReleased) return;
    writer.setMarker(markerText(this.state.marker));
    // The failure that made the rerun necessary is the one to report.
    await writer.flushed().catch(() => {});
  }
}

/** Completes the eviction of the keys whose later pieces have created them again. */
async function removeShortKeys(writer: TargetWriter, check: CountCheck): Promise<CountCheck> {
  const { shortKeys } = writer;
  if (shortKeys.length === 0) return check;
  for (const { database, key } of shortKeys) writer.delete(database, key);
  await writer.flushed();
  const removed = `Then removed ${count(shortKeys.length, "large value")} that the evictions had left incomplete.`;
  return { ...check, text: `${check.text} ${removed}` };
}

const acceptsData = ({ replaces, keepsExisting = false }: DestinationOptions): boolean =>
  replaces || keepsExisting;

const keepingAdvice = ({ operation }: DestinationOptions): string =>
  operation === "restore"
    ? "Pass --keep-existing to add only what is missing."
    : "Use an empty target to lose nothing.";

interface State {
  /** The keys of the target, without the marker. */
  readonly keys: number;
  /** The marker for this run. */
  readonly marker: Marker;
  readonly isRerun: boolean;
}

async function readState(masters: readonly ConnectedMaster[], options: DestinationOptions): Promise<State> {
  const { operation, fingerprint, replaces, keepsExisting = false, resumes = true } = options;
  const found = await readMarker(masters);
  const keys = (await countKeys(masters)) - Number(found !== undefined);
  // Adding --replace starts a new copy, which accepts the keys that other clients have written since.
  const own = digest("sha256", `${operation} ${keepsExisting ? "keep" : replaces} ${fingerprint}`);
  const runId = randomHex(RUN_ID_BYTES);
  if (resumes && found?.digest === own && keys > 0)
    return { keys, marker: { ...found, runId }, isRerun: true };
  if (keys > 0 && !acceptsData(options)) {
    const origin =
      found === undefined
        ? ""
        : ` An unfinished ${found.operation} with another source or other flags began there at ${timeText(found)}.`;
    throw new OperatorError(
      `the target is not empty: it has ${count(keys, "key")}.${origin} ${keepingAdvice(options)} Pass --replace to overwrite keys of the same name and keep the others.`,
    );
  }
  const marker = {
    operation,
    digest: own,
    wasEmpty: keys <= 0 && !keepsExisting,
    startedAtMs: nowMs(),
    runId,
  };
  return { keys, marker, isRerun: false };
}

/** Identifies a single server whose keys may be overwritten. The writer identifies a cluster's masters by their IDs. */
async function readRunId(
  [server]: readonly ConnectedMaster[],
  { replaces }: DestinationOptions,
): Promise<string | undefined> {
  if (!replaces || server === undefined || server.nodeId !== undefined) return undefined;
  return (await readOptionalInfo(server, "server")).get("run_id");
}

/** Asks every master, because the marker's slot may be migrating. */
async function readMarker(masters: readonly ConnectedMaster[]): Promise<Marker | undefined> {
  const read = async (master: ConnectedMaster): Promise<Marker | undefined> => {
    if (master.openSlots.length > 0) await master.ask("ASKING");
    const reply = await master.ask("GET", MARKER_KEY).catch((error: unknown) => {
      if (error instanceof NodeReplyError && parseRedirect(error.reply) !== undefined) return null;
      throw error;
    });
    return parseMarker(String(reply));
  };
  return (await Promise.all(masters.map(read))).find((marker) => marker !== undefined);
}

const timeText = ({ startedAtMs }: Marker): string => new Date(startedAtMs).toISOString();

function stateLine(
  { keys, marker, isRerun }: State,
  { operation, keepsExisting }: DestinationOptions,
): string {
  if (keys <= 0) return "The target is empty.";
  const cause = isRerun
    ? ` The same ${operation} began there at ${timeText(marker)} and did not finish.`
    : "";
  return `The target has ${count(keys, "key")}.${cause} Keys and function libraries of the same name will be ${keepsExisting ? "kept" : "overwritten"}.`;
}

async function requireNoOtherLibraries(
  masters: readonly ConnectedMaster[],
  needs: Needs,
  options: DestinationOptions,
): Promise<void> {
  const names = new Set(
    (await Promise.all(masters.map((master) => differingLibraries(master, needs)))).flat(),
  );
  if (names.size > 0)
    throw new OperatorError(
      `the target has other code for the function library ${[...names].join(", ")}. ${keepingAdvice(options)} Pass --replace to overwrite the library.`,
    );
}

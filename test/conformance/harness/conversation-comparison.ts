// Runs each step of a conversation on the subject and then on redis-server, and compares the frames of each
// connection in order. A move of the database allows two differences: EXEC may reply null after an earlier WATCH,
// and tracking may invalidate all keys, at once or one by one as the former owner deletes them.
import {
  BROADCAST_KEY,
  type Conversation,
  type ConversationStep,
  isPush,
  KEYS,
  type SendStep,
} from "./conversation.ts";

const INVALIDATION = ">2 $10 invalidate ";
const FULL_INVALIDATION = `${INVALIDATION}_`;
const SHOWN_STEPS = 25;

interface ConnectionRecord {
  /** The number of moves that had ended before the first WATCH in effect. */
  movesAtWatch?: number | undefined;
  /** The number of moves that had ended before the last read of a cached key. */
  movesAtRead: number;
  /** The keys that Redis may still track, although the subject's client no longer caches them. */
  readonly droppedKeys: Set<string>;
}

const isInvalidation = (frame: string): boolean => frame.startsWith(INVALIDATION);
const countMessages = (frames: readonly string[]): number =>
  frames.filter((frame) => /^[>*]\d \$\d [ps]?message /.test(frame)).length;
/** The last frame is the reply to the step's PING. */
const indexOfLastReply = (frames: readonly string[]): number =>
  frames.slice(0, -1).findLastIndex((frame) => !isPush(frame));

function describe(step: ConversationStep): string {
  if (step.kind === "observe") return `observer: ${step.request.join(" ")}`;
  const requests = step.kind === "send" ? step.requests : step.kind === "close" ? step.lastRequests : [];
  return `${step.connection} ${step.kind}: ${requests.map((request) => request.join(" ")).join("; ")}`;
}

/**
 * Sorts the invalidations behind the other pushes that precede the same reply. A slotmesh node invalidates keys
 * after a command's messages, and Redis between them. A former owner deletes its keys in any order.
 */
function withInvalidationsLast(frames: readonly string[]): string[] {
  const ordered: string[] = [];
  const invalidations: string[] = [];
  for (const frame of frames) {
    if (!isPush(frame)) ordered.push(...invalidations.splice(0).toSorted());
    (isInvalidation(frame) ? invalidations : ordered).push(frame);
  }
  return [...ordered, ...invalidations];
}

const keysOf = (invalidation: string): readonly string[] =>
  invalidation === FULL_INVALIDATION ? [...KEYS, BROADCAST_KEY] : invalidation.split(" ").slice(-1);

/** Removes the invalidations that `others` lacks before the same reply, if `isExcused` accepts them. */
function withoutUnmatched(
  frames: readonly string[],
  others: readonly string[],
  isExcused: (invalidation: string) => boolean,
): string[] {
  const othersByReply: string[][] = [[]];
  for (const frame of others) {
    if (isPush(frame)) othersByReply.at(-1)!.push(frame);
    else othersByReply.push([]);
  }
  return frames.filter((frame) => {
    if (!isPush(frame)) othersByReply.shift();
    if (!isInvalidation(frame)) return true;
    const candidates = othersByReply[0] ?? [];
    const index = candidates.indexOf(frame);
    if (index === -1) return !isExcused(frame);
    candidates.splice(index, 1);
    return true;
  });
}

function assertSame(theirs: readonly string[], ours: readonly string[]): void {
  if (Bun.deepEquals(theirs, ours)) return;
  let index = 0;
  while (theirs[index] === ours[index]) index++;
  const show = (frames: readonly string[]): string => frames.slice(index, index + 4).join(" | ");
  throw new Error(`frame ${index} differs\n  redis-server: ${show(theirs)}\n  subject:      ${show(ours)}`);
}

export class ConversationComparison {
  readonly counts = { frames: 0, messages: 0, invalidations: 0 };
  readonly #records: ConnectionRecord[] = [];
  readonly #history: string[] = [];
  #startedMoves = 0;
  #endedMoves = 0;
  #moving: Promise<void> = Promise.resolve();

  constructor(
    private readonly theirs: Conversation,
    private readonly ours: Conversation,
  ) {}

  get isMoving(): boolean {
    return this.#startedMoves > this.#endedMoves;
  }

  /** Runs one move of the subject's database. Steps may run meanwhile. */
  move(perform: () => Promise<void>): Promise<void> {
    this.#history.push(`move ${++this.#startedMoves} starts`);
    this.#moving = perform().finally(() => this.#history.push(`move ${++this.#endedMoves} has ended`));
    return this.#moving;
  }

  /** Rejects at the first difference, with the steps that led to it. */
  async run(steps: readonly ConversationStep[]): Promise<void> {
    for (const step of steps) {
      this.#history.push(describe(step));
      try {
        await this.#runStep(step);
      } catch (error) {
        throw new Error(`${this.#contextOf(step)}\n${String(error)}`, { cause: error });
      }
    }
  }

  /** Lists the latest steps, and before them the moves and the steps of the same connection. */
  #contextOf(step: ConversationStep): string {
    const recent = this.#history.slice(-SHOWN_STEPS);
    if (step.kind === "observe") return recent.join("\n");
    const earlier = this.#history
      .slice(this.#history.lastIndexOf(`${step.connection} open: `), -SHOWN_STEPS)
      .filter((line) => line.startsWith(`${step.connection} `) || line.startsWith("move "));
    const unmatched = this.ours.frames[step.connection]?.join(" | ");
    return [...earlier, "...", ...recent, `the subject has sent: ${unmatched}`].join("\n");
  }

  async #runStep(step: ConversationStep): Promise<void> {
    const { theirs, ours } = this;
    switch (step.kind) {
      case "open":
        this.#records[step.connection] = { movesAtRead: 0, droppedKeys: new Set() };
        await Promise.all([theirs.open(step.connection), ours.open(step.connection)]);
        return;
      case "close":
        // No node has the number of blocked clients during a move.
        if (ours.blocked.has(step.connection)) await this.#moving;
        await Promise.all([theirs.close(step), ours.close(step)]);
        return;
      case "observe":
        return assertSame([await theirs.observe(step.request)], [await ours.observe(step.request)]);
      case "listen":
        return this.#listen(step.connection);
      case "send":
        return this.#send(step);
      default:
        return step satisfies never;
    }
  }

  async #listen(connection: number): Promise<void> {
    const ping: SendStep = { kind: "send", connection, requests: [], until: "pong" };
    await this.theirs.send(ping);
    const count = countMessages(this.theirs.frames[connection]!);
    await this.ours.readUntil(connection, (frames) => countMessages(frames) === count);
    await this.ours.send(ping);
    this.#compare(connection);
  }

  async #send(step: SendStep): Promise<void> {
    const record = this.#records[step.connection]!;
    const movesBefore = this.#endedMoves;
    await this.ours.send(step);
    await this.#sendToRedis(step, record);
    const hasInvalidation = this.ours.frames[step.connection]!.some(isInvalidation);
    this.#compare(step.connection);
    if (step.watch === "start") record.movesAtWatch ??= movesBefore;
    else if (step.watch !== undefined) record.movesAtWatch = undefined;
    if (step.endsTracking) for (const key of KEYS) record.droppedKeys.add(key);
    if (step.cachedKey === undefined) return;
    record.movesAtRead = movesBefore;
    if (!hasInvalidation) record.droppedKeys.delete(step.cachedKey);
  }

  /** If a move may have aborted the subject's transaction, Redis discards it too, so that the data stays equal. */
  async #sendToRedis(step: SendStep, { movesAtWatch = Infinity }: ConnectionRecord): Promise<void> {
    const [theirs, ours] = [this.theirs.frames[step.connection]!, this.ours.frames[step.connection]!];
    const index = indexOfLastReply(ours);
    const isNull = ["*-1", "_"].includes(ours[index]!);
    if (step.watch !== "check" || !isNull || movesAtWatch >= this.#startedMoves)
      return this.theirs.send(step);
    await this.theirs.send({ ...step, requests: [...step.requests.slice(0, -1), ["DISCARD"]] });
    theirs[indexOfLastReply(theirs)] = ours[index]!;
  }

  #compare(connection: number): void {
    const record = this.#records[connection]!;
    const theirs = withInvalidationsLast(this.theirs.frames[connection]!);
    let ours = withInvalidationsLast(this.ours.frames[connection]!);
    const { droppedKeys } = record;
    const isNearMove = record.movesAtRead < this.#startedMoves;
    ours = withoutUnmatched(ours, theirs, (invalidation) => {
      for (const key of keysOf(invalidation)) droppedKeys.add(key);
      return isNearMove;
    });
    const expected = withoutUnmatched(theirs, ours, (frame) =>
      keysOf(frame).every((key) => droppedKeys.has(key)),
    );
    assertSame(expected, ours);
    // Broadcasts continue without a new read.
    droppedKeys.delete(BROADCAST_KEY);
    this.counts.frames += ours.length;
    this.counts.messages += countMessages(ours);
    this.counts.invalidations += ours.filter(isInvalidation).length;
    for (const side of [this.theirs, this.ours]) side.frames[connection] = [];
  }
}

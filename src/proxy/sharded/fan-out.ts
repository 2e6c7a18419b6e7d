// Sends a request to several shards, split by key or whole, and merges their replies.
import { SLOT_COUNT } from "../../../assembly/abi.ts";
import { joinBytes } from "../../base/copies.ts";
import { coversKeyspace } from "../../commands/row.ts";
import type { Row } from "../../commands/table.ts";
import { monotonicMs, pause } from "../../io/clock.ts";
import { ReplyError, SLOTS_KEEP_MOVING } from "../../resp/errors.ts";
import type { PendingReply } from "../connection/reply-queue.ts";
import { releaseBuffer } from "../routing/buffer-pool.ts";
import { keyRunOf } from "../routing/key-run.ts";
import { type Merge, Merger } from "../routing/merge.ts";
import { type Parts, writeParts } from "../routing/split.ts";
import { isAdditive } from "../routing/tips.ts";
import { errorBytes, isError, ReplyCollector, type ReplyReceiver } from "../upstream/reply-collector.ts";
import { takeCensus } from "./census.ts";
import type { ShardRouter } from "./router.ts";
import { replyWith } from "./scanning.ts";

/** Spreads consecutive clients evenly over the slots: the golden section of their number. */
const SLOT_STRIDE = 10_125;
/** The `Parts` of a request that is not split. */
const NO_KEYS: Parts = { ofKey: [], keyCounts: [] };
/** A command for all keys is repeated for this long while slots are changing their owner. */
const REPEAT_FOR_MS = 3000;
const REPEAT_DELAY_MS = 20;

/** Splits the current multi-key request by partition, and sends each part to its shard. */
export function split(router: ShardRouter, id: number, merge: Merge): void {
  const { args, commands, requests } = router.pool;
  const { table } = commands;
  const flags = table.flags[id]!;
  const run = keyRunOf(table, id, args);
  if (run === undefined)
    return router.forward(router.partitionOfKeys(id), router.client.replies.reserve(), flags);
  const count = (run.end - run.first) / run.step;
  /** The part number by partition, and the partition by part number. */
  const partAt: (number | undefined)[] = [];
  const partitions: number[] = [];
  const ofKey: number[] = [];
  const keyCounts: number[] = [];
  for (let n = 0; n < count; n++) {
    const partition = router.partitionOfArg(run.first + n * run.step);
    let part = partAt[partition];
    if (part === undefined) {
      part = partAt[partition] = partitions.push(partition) - 1;
      keyCounts.push(0);
    }
    ofKey.push(part);
    keyCounts[part]!++;
  }
  if (partitions.length === 1) return router.forward(partitions[0]!, router.client.replies.reserve(), flags);
  router.pool.fragmentCount += partitions.length;
  const parts = { ofKey, keyCounts };
  const fanOut = new FanOutReply(router.client.replies.reserve(), merge, partitions.length, parts);
  const links = router.linksFor(flags);
  for (const [part, buffer] of writeParts(requests, run, parts).entries()) {
    router.sendOn(links, partitions[part]!, fanOut.part(part), buffer.bytes, 0, buffer.end);
    releaseBuffer(buffer);
  }
}

/** Like `sendToAllShards`, but throws a ReplyError unless `fan_out` is enabled. */
export function sendIfAllowed(router: ShardRouter, row: Row, merge: Merge): void {
  if (!router.pool.settings.fansOut)
    throw new ReplyError(
      `ERR '${row.fullName}' runs on all shards: set 'fan_out: yes' in the proxy configuration to allow it`,
    );
  const { client, set } = router;
  if (set.redirects === undefined || !coversKeyspace(row.command)) return sendToAllShards(router, row, merge);
  const request = client.request();
  const pendingReply = client.reserveAwaitedReply();
  replyWith(pendingReply, coverCluster(router, request, merge, pendingReply));
}

/** Repeats a request until the masters have covered each key exactly once. Rejects with a ReplyError. */
async function coverCluster(
  router: ShardRouter,
  request: Uint8Array,
  merge: Merge,
  { queue }: PendingReply,
): Promise<Uint8Array> {
  const { client, set } = router;
  const endMs = monotonicMs() + REPEAT_FOR_MS;
  let obstacle: ReplyError | undefined;
  // A slow command also gets a second attempt.
  for (let attempt = 0; attempt < 2 || monotonicMs() < endMs; attempt++) {
    const census = await takeCensus(set);
    obstacle = isAdditive(merge) ? await census?.checkForRepeats() : undefined;
    if (client.isDisconnected) break;
    if (census !== undefined && obstacle === undefined) {
      const links = census.shards.map((shard) => router.sharedLinkTo(shard));
      const reply = await new Promise<Uint8Array>((resolve) => {
        const receiver = Object.assign(new ReplyCollector(resolve), { queue });
        const fanOut = new FanOutReply(receiver, merge, links.length, NO_KEYS);
        for (const [part, link] of links.entries()) link.send(fanOut.part(part), request);
      });
      if (isError(reply) || (await census.isCurrent())) return reply;
    }
    await pause(REPEAT_DELAY_MS);
  }
  throw obstacle ?? SLOTS_KEEP_MOVING;
}

/** Sends a request that concerns the keys of all shards to a node that can answer for them, or throws a ReplyError. */
export function sendToAnyNode(router: ShardRouter, row: Row): void {
  const { redirects, shards } = router.set;
  // The node retries for seconds before it replies TRYAGAIN, which would stall a shared connection.
  if (redirects !== undefined)
    return router.forwardDedicated(
      ((router.client.id % SLOT_COUNT) * SLOT_STRIDE) % SLOT_COUNT,
      false,
      false,
    );
  if (shards.length > 1)
    throw new ReplyError(
      `ERR '${row.fullName}' covers all keys, which the proxy supports only for a cluster or a single shard`,
    );
  router.forward(0, router.client.replies.reserve());
}

/** @param skipsUnreachable ignore failed shards unless all fail; only for merges that ignore the order */
export function sendToAllShards(
  router: ShardRouter,
  row: Row,
  merge: Merge,
  skipsUnreachable = false,
  bytes = router.client.request(),
): void {
  const scripts = router.observeScripts(row);
  const pendingReply = router.client.replies.reserve();
  router.withAllShards((all) => {
    const fanOut = new FanOutReply(pendingReply, merge, all.length, NO_KEYS, skipsUnreachable);
    for (const part of all.keys())
      router.sendOn(all, part, fanOut.part(part), bytes, 0, bytes.length, scripts);
  });
}

/** Merges the shards' replies once all have arrived. */
class FanOutReply {
  readonly #merger = new Merger();
  /** Size of the parts that wait for slower shards. They count towards the client's output limit. */
  #bufferedBytes = 0;

  constructor(
    private readonly pendingReply: ReplyReceiver & Pick<PendingReply, "queue">,
    private readonly merge: Merge,
    private count: number,
    private readonly keys: Parts,
    private readonly skipsUnreachable = false,
  ) {}

  part(part: number): ReplyReceiver {
    return new PartReceiver(this, part);
  }

  add(reply: Uint8Array, from: number, to: number, part: number): void {
    const merger = this.#merger;
    const { queue } = this.pendingReply;
    if (merger.count === 0) queue.checkOutputLimit();
    if (queue.outlet.isDisconnected) return;
    this.#bufferedBytes += to - from;
    queue.bufferedBytes += to - from;
    merger.add(reply, from, to, this.skipsUnreachable ? merger.count : part);
    if (merger.count === this.count) this.#merge();
  }

  failPart(error: ReplyError, part: number): void {
    if (!this.skipsUnreachable || this.count === 1) {
      const bytes = errorBytes(error);
      return this.add(bytes, 0, bytes.length, part);
    }
    this.count--;
    if (this.#merger.count === this.count) this.#merge();
  }

  #merge(): void {
    const merger = this.#merger;
    this.pendingReply.queue.bufferedBytes -= this.#bufferedBytes;
    try {
      const [start, end] = merger.merge(this.merge, this.keys);
      this.pendingReply.take(merger.bytes, start, end, true);
    } catch (error) {
      this.pendingReply.fail(new ReplyError(`ERR ${error instanceof Error ? error.message : String(error)}`));
    }
    merger.release();
  }
}

class PartReceiver implements ReplyReceiver {
  /** Used only if the reply spans several chunks. */
  #pieces: Uint8Array[] | undefined;

  constructor(
    private readonly fanOut: FanOutReply,
    private readonly part: number,
  ) {}

  take(bytes: Uint8Array, from: number, to: number, isLast: boolean): void {
    if (isLast && this.#pieces === undefined) return this.fanOut.add(bytes, from, to, this.part);
    (this.#pieces ??= []).push(bytes.slice(from, to));
    if (!isLast) return;
    const whole = joinBytes(this.#pieces);
    this.fanOut.add(whole, 0, whole.length, this.part);
  }

  fail(error: ReplyError): void {
    this.fanOut.failPart(error, this.part);
  }
}

// A master of the source, with an ordinary connection beside the replica link. It reconnects when needed.
import { viewOf } from "../../admin/node-view.ts";
import { rangeText, type SlotRange } from "../../base/slot-bitmap.ts";
import { CommandLink, type Request, requestName } from "../../client/command-link.ts";
import { ConnectionError, errorReplyOf, NodeReplyError, OperatorError } from "../../client/errors.ts";
import { reasonOf } from "../../io/reason.ts";
import type { RawReply, ReplyValue } from "../../resp/reply-reader.ts";
import { REPLY_TIMEOUT_MS, type CopiedShard } from "../deployment.ts";
import { LinkLost } from "./link-input.ts";
import { isTemporary } from "./replica-link.ts";

const CONNECT_TIMEOUT_MS = 10_000;

/** The node no longer has the replication history or the role for which the link was opened. */
export class MasterChanged extends LinkLost {}

/** @param evidence such as "slot 5 is open on 127.0.0.1:8001" */
export const migrationError = (evidence: string): OperatorError =>
  new OperatorError(
    `a slot migration on the source prevents a complete copy: ${evidence}. Run the command again when the migration has ended.`,
  );

export const slotsText = (slots: readonly SlotRange[]): string => slots.map(rangeText).join();

/** Requests reject with LinkLost if a later attempt may succeed, and otherwise with a NodeReplyError. */
export class SourceMaster {
  #link: CommandLink | undefined;
  #isClosed = false;

  constructor(readonly shard: CopiedShard) {}

  /** Runs `use` with the connection. Calls can be pipelined. */
  async query<T>(use: (link: CommandLink) => Promise<T>): Promise<T> {
    this.requireOpen();
    // A busy master accepts a connection at once, but delays AUTH like any other request.
    if (this.#link?.isClosed !== false)
      this.#link = new CommandLink(this.shard.target, CONNECT_TIMEOUT_MS, REPLY_TIMEOUT_MS, REPLY_TIMEOUT_MS);
    try {
      return await use(this.#link);
    } catch (error) {
      const reply = errorReplyOf(error) ?? "";
      if (error instanceof ConnectionError || isTemporary(reply) || /^(MOVED|ASK|CLUSTERDOWN) /.test(reply))
        throw new LinkLost(reasonOf(error));
      if (error instanceof NodeReplyError && reply.startsWith("NOPERM "))
        error.message +=
          ". Grant the source's user this command and read access to the keys, or pass --method scan.";
      throw error;
    }
  }

  /** Returns the reply, whose strings are byte strings. */
  ask(...request: Request): Promise<ReplyValue> {
    return this.query((link) => link.askBytes(...request));
  }

  askIn(database: number, ...request: Request): Promise<RawReply> {
    return this.query(async (link) =>
      link.checked(requestName(request), (await link.pipeline([request], database))[0]),
    );
  }

  /** Rejects unless the node is a master with the shard's slots, and none is open. Returns its configEpoch. */
  async checkSlots(): Promise<number> {
    const { nodeId, address, slots } = this.shard;
    if (nodeId === undefined) return 0;
    const { myself } = await this.query(viewOf);
    if (myself.masterId !== undefined || myself.id !== nodeId)
      throw new MasterChanged(`${address} is no longer the master of its slots`);
    const [openSlot] = myself.openSlots;
    if (openSlot !== undefined) throw migrationError(`slot ${openSlot} is open on ${address}`);
    if (slotsText(myself.slots) !== slotsText(slots))
      throw migrationError(`the slots of ${address} have changed`);
    return myself.configEpoch;
  }

  /** Throws LinkLost after `close`. */
  requireOpen(): void {
    if (this.#isClosed) throw new LinkLost(`the connection to ${this.shard.address} was closed`);
  }

  close(): void {
    this.#isClosed = true;
    this.#link?.close();
  }

  [Symbol.dispose](): void {
    this.close();
  }
}

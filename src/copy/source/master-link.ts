// An ordinary connection to a master of the source, beside the replica link. It reconnects when needed.
import { RespClient } from "../../client/resp-client.ts";
import { rangeText, type SlotRange } from "../../cluster/bus/slot-bitmap.ts";
import { byteText } from "../../resp/byte-text.ts";
import type { Part } from "../../resp/encode.ts";
import { ReplyError } from "../../resp/errors.ts";
import { ReplyReader, type ReplyValue } from "../../resp/reply-reader.ts";
import { NodeReplyError } from "../../admin/live-cluster.ts";
import { parseView } from "../../admin/node-view.ts";
import { OperatorError } from "../../admin/operator-error.ts";
import { REPLY_TIMEOUT_MS, type CopiedShard } from "../deployment.ts";
import { LinkLost } from "./link-input.ts";
import { errorText, isTemporary } from "./replica-link.ts";

const CONNECT_TIMEOUT_MS = 10_000;
const MINUS = 45;

/** The node no longer has the replication history or the role for which the link was opened. */
export class MasterChanged extends LinkLost {}

/** @param evidence such as "slot 5 is open on 127.0.0.1:8001" */
export const migrationError = (evidence: string): OperatorError =>
  new OperatorError(
    `a slot migration on the source prevents a complete copy: ${evidence}. Run the command again when the migration has ended.`,
  );

export const slotsText = (slots: readonly SlotRange[]): string => slots.map(rangeText).join();

/** Requests reject with LinkLost if a later attempt may succeed, and otherwise with a NodeReplyError. */
export class MasterLink {
  #client: RespClient<Uint8Array> | undefined;
  #isClosed = false;

  constructor(readonly shard: CopiedShard) {}

  /** Returns the reply, whose strings are byte strings. */
  async ask(...request: readonly Part[]): Promise<ReplyValue> {
    const reader = new ReplyReader();
    reader.feed(await this.askEncoded(...request));
    try {
      return reader.next(byteText)!;
    } catch (cause) {
      throw new OperatorError(`${this.shard.address} sent an invalid reply to ${request[0]}`, { cause });
    }
  }

  /** Returns the undecoded reply, which may have any size. */
  askEncoded(...request: readonly Part[]): Promise<Uint8Array> {
    const { address } = this.shard;
    return new Promise((resolve, reject) =>
      this.#connected().ask(
        request,
        (reply) => {
          if (reply[0] !== MINUS) return resolve(reply);
          reject(this.errorOf(String(request[0]), new ReplyError(byteText(reply, 1, reply.length - 2))));
        },
        ({ reason }) => reject(new LinkLost(`${address}: ${errorText(reason)}`)),
      ),
    );
  }

  errorOf(command: string, { message }: ReplyError): OperatorError {
    const error = new NodeReplyError(this.shard.address, command, errorText(message));
    if (message.startsWith("NOPERM "))
      error.message +=
        ". Grant the source's user this command and read access to the keys, or pass --method scan.";
    const mayPass = isTemporary(message) || /^(MOVED|ASK|CLUSTERDOWN) /.test(message);
    return mayPass ? new LinkLost(error.message) : error;
  }

  /** Rejects unless the node is a master with the shard's slots, and none is open. Returns its configEpoch. */
  async checkSlots(): Promise<number> {
    const { nodeId, address, slots } = this.shard;
    if (nodeId === undefined) return 0;
    const { myself } = parseView(String(await this.ask("CLUSTER", "NODES")));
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
    this.#client?.close();
  }

  #connected(): RespClient<Uint8Array> {
    this.requireOpen();
    if (this.#client?.isClosed === false) return this.#client;
    return (this.#client = new RespClient(this.shard.target, {
      read: (reader) => reader.nextEncoded(),
      connectTimeoutMs: CONNECT_TIMEOUT_MS,
      replyTimeoutMs: REPLY_TIMEOUT_MS,
      closed: () => {}, // each pending request reports the failure
    }));
  }
}

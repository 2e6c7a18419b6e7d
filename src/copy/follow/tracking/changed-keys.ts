// Collects the names of the keys that a source changes, from CLIENT TRACKING in broadcasting mode. Tracking needs
// no CONFIG, and over RESP3 no Pub/Sub permission either. An invalidation does not name the key's database.
import { byteText } from "../../../base/byte-text.ts";
import type { CommandLink } from "../../../client/command-link.ts";
import { OperatorError } from "../../../client/errors.ts";
import { isError } from "../../../client/replies.ts";
import type { RawReply } from "../../../resp/reply-reader.ts";
import { type Deployment, proxyRemedyOf } from "../../deployment.ts";
import { createReadingLink } from "../../source/live/link.ts";

/** The memory for the names that wait to be copied. About 300 000 short names fit. */
const MAX_BYTES = 33_554_432;
const ENTRY_OVERHEAD_BYTES = 80;

/** The reason why the set of changed keys is incomplete. */
export type Gap = "flush" | "swap" | "overflow";

export class ChangedKeys {
  /** Called when keys or a gap are added. */
  onChange: () => void = () => {};
  readonly #links: readonly CommandLink[];
  #names = new Set<string>();
  #bytes = 0;
  #gap: Gap | undefined;

  /** Starts connecting. */
  constructor(
    private readonly source: Deployment,
    private readonly maxBytes = MAX_BYTES,
  ) {
    this.#links = source.shards.map(({ target }) => createReadingLink(target));
    for (const link of this.#links) link.onPush = (message) => this.#onPush(message);
  }

  get size(): number {
    return this.#names.size;
  }

  get gap(): Gap | undefined {
    return this.#gap;
  }

  /** Rejects with an OperatorError if a master refuses tracking. */
  async start(): Promise<void> {
    const remedy =
      proxyRemedyOf(this.source) ??
      "Allow +client|tracking, or stop the writers and import without --follow.";
    const startOn = async (link: CommandLink): Promise<void> => {
      const replies = await link.pipeline([
        ["HELLO", 3],
        ["CLIENT", "TRACKING", "ON", "BCAST"],
      ]);
      const refusal = replies.find(isError);
      if (refusal !== undefined)
        throw new OperatorError(
          `--follow needs PSYNC or CLIENT TRACKING, and ${link.address} refuses tracking: ${refusal.message}. ${remedy}`,
        );
    };
    await Promise.all(this.#links.map(startOn));
  }

  /** Waits for the invalidations of all acknowledged writes. Rejects if a connection was lost. */
  async synchronize(): Promise<void> {
    // A server broadcasts at the end of an event-loop iteration, so invalidations can follow the first reply.
    // An error reply, for a user who may not run PING, serves as well.
    for (let i = 0; i < 2; i++) await Promise.all(this.#links.map((link) => link.askRaw("PING")));
  }

  /** Removes and returns all names, as byte strings. */
  take(): string[] {
    const names = [...this.#names];
    this.#clear();
    return names;
  }

  /** Collects no names until `closeGap`, because the whole source must be read again. */
  openGap(gap: Gap): void {
    this.#gap ??= gap;
    this.#clear();
    this.onChange();
  }

  closeGap(): void {
    this.#gap = undefined;
  }

  close(): void {
    for (const link of this.#links) link.close();
  }

  #clear(): void {
    this.#names = new Set();
    this.#bytes = 0;
  }

  #onPush(message: RawReply): void {
    const [kind, keys] = Array.isArray(message) ? (message as readonly RawReply[]) : [];
    if (!(kind instanceof Uint8Array) || byteText(kind) !== "invalidate" || this.#gap !== undefined) return;
    if (!Array.isArray(keys)) return this.openGap("flush");
    for (const key of keys as readonly RawReply[]) {
      const { size } = this.#names;
      if (key instanceof Uint8Array && this.#names.add(byteText(key)).size > size)
        this.#bytes += key.length + ENTRY_OVERHEAD_BYTES;
    }
    if (this.#bytes > this.maxBytes) this.openGap("overflow");
    else this.onChange();
  }
}

/** Rejects with an OperatorError if the source refuses tracking. */
export async function requireTracking(source: Deployment): Promise<void> {
  const changes = new ChangedKeys(source);
  await changes.start().finally(() => changes.close());
}

// A KeySink that applies what it receives to an in-process node, and records the form of each value.
import { byteText } from "../../../src/base/byte-text.ts";
import type { KeySink, PieceSink, SourceKey, SplittableType } from "../../../src/copy/model.ts";
import { payloadVersion } from "../../../src/rdb/payload.ts";
import type { Peer } from "../node.ts";

export class ReplayingSink implements KeySink {
  /** By key: "string", "pieces", "payload VERSION", or the description of an unsupported type. */
  readonly forms: Record<string, string> = {};
  /** `DATABASE:KEY` for each call of `wants`. */
  readonly asked: string[] = [];
  largestPieceBytes = 0;

  /** Empties the node. Ignores database numbers. */
  constructor(
    readonly peer: Peer,
    private readonly isWanted: (key: string) => boolean = () => true,
  ) {
    peer.must("FLUSHALL");
    peer.must("FUNCTION", "FLUSH");
  }

  wants({ database, key }: SourceKey): boolean {
    this.asked.push(`${database}:${byteText(key)}`);
    return this.isWanted(byteText(key));
  }

  library(code: Uint8Array): void {
    this.peer.must("FUNCTION", "LOAD", "REPLACE", code);
  }

  string(key: SourceKey, value: Uint8Array): void {
    this.peer.must("SET", key.key, value);
    this.#end(key, "string");
  }

  payload(key: SourceKey, blocks: readonly Uint8Array[]): void {
    const payload = Buffer.concat(blocks);
    this.peer.must("RESTORE", key.key, 0, payload);
    this.#end(key, `payload ${payloadVersion(payload)}`);
  }

  pieces(key: SourceKey, type: SplittableType): PieceSink {
    return {
      add: (requests) => {
        this.largestPieceBytes = Math.max(this.largestPieceBytes, requests.length);
        this.peer.mustChunk(requests);
      },
      end: () => {
        if (this.peer.ask("TYPE", key.key) !== `+${type}\r\n`) throw new Error(`the value is not a ${type}`);
        this.#end(key, "pieces");
      },
    };
  }

  unsupported({ key }: SourceKey, description: string): void {
    this.forms[byteText(key)] = description;
  }

  async ready(): Promise<void> {}

  #end({ key, expireAtMs }: SourceKey, form: string): void {
    if (expireAtMs !== undefined) this.peer.must("PEXPIREAT", key, expireAtMs);
    this.forms[byteText(key)] = form;
  }
}

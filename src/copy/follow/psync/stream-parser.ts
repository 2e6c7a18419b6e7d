// Splits a replication stream into commands.
import { OperatorError } from "../../../client/errors.ts";
import { Args } from "../../../engine/args.ts";
import { RequestTable } from "../../../proxy/routing/request-table.ts";
import { Decoder, MALFORMED, REQUEST } from "../../../resp/decoder.ts";

const MIN_BUFFER_BYTES = 1 << 16;

export interface StreamCommand {
  readonly args: Args;
  readonly encoded: Uint8Array;
  /** The replication offset after the command. */
  readonly endOffset: number;
}

export class StreamParser {
  readonly #decoder = new Decoder();
  /** Its bytes are never overwritten, so the returned commands stay valid. */
  readonly #table = new RequestTable();
  #end = 0;

  /** @param offset the replication offset before the first byte */
  constructor(private offset: number) {
    this.#decoder.bulkLimit = 2 ** 31;
  }

  /** Returns the commands that the chunk completes. Throws an OperatorError if the stream is malformed. */
  feed(chunk: Uint8Array): StreamCommand[] {
    const decoder = this.#decoder;
    const table = this.#table;
    this.#append(chunk);
    const commands: StreamCommand[] = [];
    for (;;) {
      const result = decoder.next(table, this.#end);
      if (result === MALFORMED)
        throw new OperatorError(`the source's replication stream is invalid: ${decoder.error}`);
      if (result !== REQUEST) break;
      table.count = decoder.argc;
      const { bytes, u32, argv } = table;
      commands.push({
        args: new Args({ bytes, u32: u32.slice(0, argv + decoder.argc * 2) }),
        encoded: bytes.subarray(decoder.start, decoder.at),
        endOffset: this.offset - (this.#end - decoder.at),
      });
    }
    decoder.suspend(table);
    return commands;
  }

  #append(chunk: Uint8Array): void {
    const table = this.#table;
    if (this.#end + chunk.length > table.bytes.length) {
      const kept = table.bytes.subarray(this.#decoder.keepFrom, this.#end);
      table.bytes = new Uint8Array(Math.max(MIN_BUFFER_BYTES, kept.length * 2 + chunk.length));
      table.bytes.set(kept);
      this.#decoder.resume(0);
      this.#end = kept.length;
    }
    table.bytes.set(chunk, this.#end);
    this.#end += chunk.length;
    this.offset += chunk.length;
  }
}

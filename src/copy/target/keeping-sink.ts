// Writes only the keys and libraries that the target lacks. Clients may write meanwhile, so each key appears in one
// atomic step: a value that arrives in pieces is built under a temporary name in the key's slot, and then renamed.
import { bytesOf } from "../../base/byte-text.ts";
import { joinBytes } from "../../base/copies.ts";
import { slotOf } from "../../client/slots.ts";
import { encodeRequest, type Part } from "../../resp/encode.ts";
import { ReplyError } from "../../resp/errors.ts";
import type { ReplyValue } from "../../resp/reply-reader.ts";
import type { KeySink, PieceSink, PiecesType, SourceKey } from "../model.ts";
import { rewriteCommands } from "../resp-cursor.ts";
import { expiryText } from "./encoding.ts";
import { MARKER_NAME } from "./marker.ts";
import { NeedsSink } from "./needs.ts";
import { refusalError } from "./routing/errors.ts";
import type { TargetWriter } from "./writer.ts";

/** The writer's counts are complete after `flushed`. At most one value may be open in pieces. */
export class KeepingSink implements Omit<KeySink, "unsupported"> {
  /** The size of the written keys and values. */
  writtenBytes = 0;
  /** Measures one key at a time, in the same way as the plan. */
  readonly #meter = new NeedsSink(0);
  /** By slot. The names are the same in every run, so a rerun removes the leftover of an interrupted one. */
  readonly #temporaryKeys: Uint8Array[] = [];
  #triedNames = 0;

  /**
   * @param onResult receives each key that has not expired. `isWritten` is false if the target has its name.
   * @param nameOf returns a key's name on the target
   */
  constructor(
    private readonly writer: TargetWriter,
    private readonly onResult?: (key: SourceKey, isWritten: boolean) => void,
    private readonly nameOf = ({ key }: SourceKey): Uint8Array => key,
  ) {
    writer.keepsLibraries = true;
  }

  wants(key: SourceKey): boolean {
    return this.writer.wants(key);
  }

  library(code: Uint8Array): void {
    this.writer.library(code);
  }

  string(key: SourceKey, value: Uint8Array): void {
    const expiry = key.expireAtMs === undefined ? [] : ["PXAT", expiryText(key.expireAtMs)];
    if (this.writer.countIfExpired(key)) return;
    this.#meter.string(key, value);
    this.#add(key, [["SET", this.nameOf(key), value, "NX", ...expiry]]);
  }

  payload(key: SourceKey, blocks: readonly Uint8Array[]): void {
    const expiry = key.expireAtMs === undefined ? 0 : expiryText(key.expireAtMs);
    if (this.writer.countIfExpired(key)) return;
    this.#meter.payload(key, blocks);
    this.#add(key, [["RESTORE", this.nameOf(key), expiry, joinBytes(blocks), "ABSTTL"]]);
  }

  pieces(source: SourceKey, type: PiecesType): PieceSink {
    const { writer } = this;
    const key = { ...source, key: new Uint8Array(source.key) };
    const temporary = this.#temporaryKeyFor(this.nameOf(key));
    writer.delete(key.database, temporary);
    if (writer.countIfExpired(key)) return { add: () => {}, end: () => {} };
    let isShort = false;
    const rename = (vanishesAtMs: number): void =>
      this.#add(
        { ...key, expireAtMs: vanishesAtMs },
        [["MULTI"], ["RENAMENX", temporary, this.nameOf(key)], ["UNLINK", temporary], ["EXEC"]],
        () => isShort && writer.shortKeys.push({ ...key, key: this.nameOf(key) }),
      );
    const pieces = writer.append({ ...key, key: temporary }, type, rename, () => (isShort = true));
    const measured = this.#meter.pieces(key, type);
    return {
      add(requests) {
        measured.add(requests);
        pieces.add(rewriteCommands(requests, ([name, , ...rest]) => [name!, temporary, ...rest]));
      },
      end() {
        measured.end();
        pieces.end();
      },
    };
  }

  ready(): Promise<void> {
    return this.writer.ready();
  }

  #add(source: SourceKey, commands: readonly (readonly Part[])[], onWritten?: () => void): void {
    const { writer } = this;
    const { database, expireAtMs } = source;
    const key = { ...source, key: new Uint8Array(source.key) };
    const { bytes } = this.#meter;
    this.#meter.bytes = 0;
    const request = joinBytes(commands.map((command) => encodeRequest(command)));
    writer.send(database, writer.slotOf(database, this.nameOf(key)), request, commands.length, (replies) => {
      const last = replies.at(-1)!;
      const result: ReplyValue = Array.isArray(last)
        ? last[0]
        : (replies.find((each) => each instanceof ReplyError) ?? last);
      const error = result instanceof ReplyError ? result.message : undefined;
      if (result === null || result === 0 || error?.startsWith("BUSYKEY ")) this.onResult?.(key, false);
      // The value has expired under its temporary name.
      else if (error === "ERR no such key" && expireAtMs !== Infinity) writer.tally.expired++;
      else if (error === undefined) {
        writer.tally.add(expireAtMs);
        this.writtenBytes += bytes;
        onWritten?.();
        this.onResult?.(key, true);
      } else if (error !== "ERR no such key" || !writer.allowsEviction)
        throw refusalError("the target", request, error);
    });
  }

  /** The two names have the same hash slot, so they share a slot whether or not their database is pinned. */
  #temporaryKeyFor(key: Uint8Array): Uint8Array {
    const slot = slotOf(key, 0, key.length);
    while (this.#temporaryKeys[slot] === undefined) {
      const name = bytesOf(`${MARKER_NAME}${this.#triedNames++}`);
      this.#temporaryKeys[slotOf(name, 0, name.length)] ??= name;
    }
    return this.#temporaryKeys[slot];
  }
}

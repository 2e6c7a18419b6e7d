// Makes keys and function libraries of the target equal to the source's current state. The methods must run one
// at a time, or an older value could overwrite a newer one.
import { bytesOf } from "../../../base/byte-text.ts";
import { OperatorError } from "../../../client/errors.ts";
import { encodeRequest } from "../../../resp/encode.ts";
import { ReplyError } from "../../../resp/errors.ts";
import type { KeySink } from "../../model.ts";
import { overrideSink } from "../../sinks.ts";
import type { KeyReader } from "../../source/key-reader.ts";
import { readDatabases } from "../../source/live/databases.ts";
import type { Page } from "../../source/live/key-listing.ts";
import { readLibraries } from "../../source/live/libraries.ts";
import type { LiveMasters } from "../../source/live/masters.ts";
import { Databases } from "../databases.ts";
import { sweepTarget, type SweptSides } from "../extra-keys.ts";
import type { FollowOptions } from "../model.ts";

const BATCH_KEYS = 1000;

export interface MirrorOptions extends FollowOptions, SweptSides {
  /** True if the target had no keys before the import. */
  readonly wasEmpty: boolean;
}

/**
 * An invalidation names no database, so a key is deleted from each database in which the source lacks it. That also
 * happens after a write to a skipped database.
 */
export const SEVERAL_DATABASES =
  "without PSYNC, --follow cannot copy a source with several databases into a target that has other keys, because it could delete them. Use an empty target, allow PSYNC, or import without --follow.";

export class Mirror {
  /** The number of keys that `copyChanged` has overwritten or deleted. An expired key is already gone. */
  writes = 0;
  /** The source databases that have had keys. */
  readonly #databases: Databases;
  #hasSkippedDatabase = false;
  #libraries: ReadonlyMap<string, string> = new Map();

  constructor(
    private readonly options: MirrorOptions,
    private readonly masters: LiveMasters,
    private readonly reader: KeyReader,
  ) {
    this.#databases = new Databases(options.selection);
  }

  async copyPages(pages: readonly Page[]): Promise<void> {
    for (const { database } of pages) this.#addDatabase(database);
    await Promise.all(pages.map(({ database, keys }) => this.reader.read(database, keys, this.options.sink)));
  }

  /**
   * Copies or deletes the keys in every database.
   * @param names byte strings
   */
  async copyChanged(names: readonly string[]): Promise<void> {
    const { selection, writer } = this.options;
    const sink = replacingSink(this.options);
    for (const { keys } of await Promise.all(this.masters.all.map(({ link }) => readDatabases(link))))
      for (const database of keys.keys()) this.#addDatabase(database);
    for (let at = 0; at < names.length; at += BATCH_KEYS) {
      const batch = names.slice(at, at + BATCH_KEYS).map(bytesOf);
      for (const [targetDatabase, database] of this.#databases.sources) {
        const selected = batch.filter((key) => selection.includes(database, key));
        const missing = await this.reader.read(database, selected, sink);
        this.writes += selected.length - missing.length;
        for (const key of missing) this.#delete(targetDatabase, key);
      }
      await writer.ready();
    }
    await writer.flushed();
  }

  /** Calls `onKey` for each key of the target that the source lacks. */
  async findExtraKeys(onKey: (database: number, key: Uint8Array) => void): Promise<void> {
    const { writer } = this.options;
    await writer.flushed();
    await sweepTarget(this.options, [...this.#databases.sources.values()], ({ database, extraKeys }) => {
      for (const key of extraKeys) onKey(database, key);
      return writer.ready();
    });
  }

  /** Does nothing if the source denies FUNCTION LIST. The plan states that. */
  async copyLibraries(): Promise<void> {
    const { selection, sink, writer } = this.options;
    const libraries = selection.includesLibraries ? await readLibraries(this.masters.all) : undefined;
    if (libraries === undefined) return;
    for (const [code, name] of this.#libraries)
      if (!libraries.has(code)) await writer.sendToAll(0, ["FUNCTION", "DELETE", name]);
    for (const code of libraries.keys()) sink.library(bytesOf(code));
    this.#libraries = libraries;
  }

  #addDatabase(database: number): void {
    if (this.options.selection.targetDatabase(database) === undefined) this.#hasSkippedDatabase = true;
    else this.#databases.targetOf(database);
    if (!this.options.wasEmpty && this.#databases.sources.size + Number(this.#hasSkippedDatabase) > 1)
      throw new OperatorError(SEVERAL_DATABASES);
  }

  #delete(database: number, key: Uint8Array): void {
    this.options.writer.send(
      database,
      this.options.writer.slotOf(database, key),
      encodeRequest(["UNLINK", key]),
      1,
      ([reply]) => {
        if (reply instanceof ReplyError)
          throw new OperatorError(`the target rejected UNLINK: ${reply.message}`);
        this.writes += Number(reply);
      },
    );
  }
}

/** A key that now has a skipped type must not keep its earlier value on the target. */
function replacingSink({ sink, selection, writer }: FollowOptions): KeySink {
  return overrideSink(sink, {
    unsupported(key, description, server) {
      sink.unsupported(key, description, server);
      writer.delete(selection.targetDatabase(key.database)!, key.key);
    },
  });
}

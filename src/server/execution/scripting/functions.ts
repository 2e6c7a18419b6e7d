// The node's function libraries.
import type { Context, Functions, RestorePolicy, RunningFunction } from "../../../commands/context.ts";
import type { Rdb } from "../../../engine/rdb.ts";
import { monotonicMs } from "../../../io/clock.ts";
import { RdbError } from "../../../rdb/errors.ts";
import { ReplyError } from "../../../resp/errors.ts";
import type { Catalogue } from "../../../scripting/functions/catalogue.ts";
import { FunctionEngine } from "../../../scripting/functions/engine.ts";
import type { LibraryFunction } from "../../../scripting/functions/library.ts";
import type { NodeScripting } from "./scripting.ts";

/** Time limit for a library from a client to register its functions. */
const LOAD_LIMIT_MS = 500;
/** The same for all libraries of a FUNCTION RESTORE together. */
const RESTORE_LIMIT_MS = 5000;

export class NodeFunctions implements Functions {
  readonly #engine: FunctionEngine;

  constructor(
    private readonly scripting: NodeScripting,
    private readonly rdb: Rdb,
  ) {
    this.#engine = new FunctionEngine(scripting.runtime);
  }

  get catalogue(): Catalogue {
    return this.#engine.catalogue;
  }

  get memoryBytes(): number {
    return this.#engine.memoryBytes;
  }

  /** The source code of all libraries, as RDB strings. */
  get serializedLibraries(): readonly Uint8Array[] {
    return Array.from(this.catalogue.libraries, ({ code }) => this.rdb.text(code));
  }

  load(code: Uint8Array, replaces: boolean, isLimited: boolean): string {
    if (isLimited) this.scripting.checkLoadLimit(() => this.catalogue.codeBytes + code.length);
    return this.#engine.load(code, replaces, isLimited ? deadlineIn(LOAD_LIMIT_MS) : undefined);
  }

  /** Loads a library from an RDB file or a full sync. Throws an RdbError. */
  loadFromRdb(code: Uint8Array, replaces = false): void {
    withRdbErrors(() => this.#engine.load(code, replaces));
  }

  /** Throws an RdbError if the library could not be loaded. Called before existing libraries are dropped. */
  check(code: Uint8Array, keepsExisting = false): void {
    withRdbErrors(() => this.#engine.check(code, keepsExisting));
  }

  restore(codes: Iterable<Uint8Array>, policy: RestorePolicy, isLimited: boolean): void {
    if (!isLimited) return this.#engine.restore(codes, policy);
    const keptBytes = policy === "flush" ? 0 : this.catalogue.codeBytes;
    this.#engine.restore(this.#withinLoadLimit(codes, keptBytes), policy, deadlineIn(RESTORE_LIMIT_MS));
  }

  *#withinLoadLimit(codes: Iterable<Uint8Array>, keptBytes: number): Generator<Uint8Array> {
    let totalBytes = keptBytes;
    for (const code of codes) {
      totalBytes += code.length;
      this.scripting.checkLoadLimit(() => totalBytes);
      yield code;
    }
  }

  delete(name: string): boolean {
    return this.#engine.delete(name);
  }

  clear(): void {
    this.#engine.clear();
  }

  run(ctx: Context, called: LibraryFunction, isReadOnly: boolean, keyCount: number): void {
    this.scripting.execute(ctx, "FUNCTION", this.#engine, called, { isReadOnly }, keyCount);
  }

  get running(): RunningFunction | undefined {
    return this.scripting.runningFunction;
  }

  kill(): void {
    this.scripting.kill("FUNCTION");
  }
}

/** Returns a function that is true once `ms` have passed. */
function deadlineIn(ms: number): () => boolean {
  const endAtMs = monotonicMs() + ms;
  return () => monotonicMs() > endAtMs;
}

/** Reports an invalid library as an error in the RDB data that contains it. */
function withRdbErrors(run: () => void): void {
  try {
    run();
  } catch (error) {
    if (error instanceof ReplyError) throw new RdbError(error.message.replace(/^ERR /, ""));
    throw error;
  }
}

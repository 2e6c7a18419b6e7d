// Compiles, caches and runs the Lua scripts of EVAL and EVALSHA, and converts their return values to replies.
// The interpreter is created for the first script. If the interpreter fails, it is replaced, and each cached
// script is recompiled on its next call.
import { ReplyError } from "../resp/errors.ts";
import type { HostFunction } from "./lua/lua.ts";
import { RecentSources } from "./recent-sources.ts";
import { failureOf } from "./sandbox/failures.ts";
import type { ScriptFailure, ScriptStop } from "./sandbox/sandbox.ts";
import { type Script, Scripts } from "./scripts.ts";
import { readShebang } from "./shebang.ts";
import { ScriptRuntime, type RuntimeParts } from "./runtime.ts";

/** Redis 8 keeps this many scripts of EVAL. */
const MAX_EVAL_SCRIPTS = 500;
/** The share of the memory limit that the sources of EVAL scripts may take, outside the interpreter. */
const MAX_SOURCE_SHARE = 0.9;
/**
 * Lua collects garbage only when its heap has doubled, so compiled scripts must stay well below half of the
 * memory limit. The first share triggers a collection. If more than the second remains, they are released.
 */
const COLLECT_SHARE = 1 / 3;
const MAX_COMPILED_SHARE = 1 / 4;
/** The generation of a script without compiled code. */
const NOT_COMPILED = -1;

export class ScriptEngine {
  onEvicted: () => void = () => {};
  readonly scripts = new Scripts();
  readonly #recent = new RecentSources();
  #runtime: ScriptRuntime | undefined;
  /** See `prepareInterpreter`. */
  #unused: ScriptRuntime | undefined;
  /**
   * Sequence number of the current interpreter. Each script stores the number of the interpreter that
   * compiled it, because a direct reference would keep a discarded interpreter's memory alive.
   */
  #generation = 0;
  /** Index of the first key argument of the current request, and the number of keys. */
  #keyAt = 0;
  #keyCount = 0;

  constructor(private readonly parts: RuntimeParts) {}

  /** Bytes used by Lua values, or 0 if there is no interpreter. */
  get memoryBytes(): number {
    return this.#runtime?.memoryBytes ?? 0;
  }

  #ensureRuntime(): ScriptRuntime {
    if (this.#runtime !== undefined) return this.#runtime;
    this.#generation++;
    this.#runtime = this.#unused ?? this.#createRuntime();
    this.#unused = undefined;
    return this.#runtime;
  }

  #createRuntime(): ScriptRuntime {
    return new ScriptRuntime(this.parts, () => (this.#runtime = undefined));
  }

  /** Creates the interpreter ahead of the first script, which would otherwise stall the node. Throws a ReplyError. */
  prepareInterpreter(): void {
    if (this.#generation === 0) this.#unused ??= this.#createRuntime();
  }

  /**
   * Returns the cached script for `code`, compiling it first if necessary. Throws a ReplyError if compilation
   * fails. The script is never evicted.
   */
  load(code: Uint8Array): Script {
    const script = this.#findOrAdd(code);
    this.scripts.pin(script);
    this.#recent.delete(script);
    this.#recent.add(script);
    return script;
  }

  #findOrAdd(code: Uint8Array): Script {
    const sha = this.parts.host.sha1(code);
    const cached = this.find(sha);
    if (cached !== undefined) return cached;
    const { flags } = readShebang(code);
    const reference = this.#compile(code);
    const script: Script = {
      name: sha,
      code,
      flags,
      generation: this.#generation,
      reference,
      isEvictable: true,
      older: undefined,
      newer: undefined,
    };
    this.scripts.add(script);
    return script;
  }

  /** Looks up the source in an argument of the current request among the recent scripts. */
  findRecent(index: number): Script | undefined {
    const { args } = this.parts;
    return this.#recent.find(args.buffer, args.ptr(index), args.length(index));
  }

  /** Like `load`, for an argument that `findRecent` has missed. The script may be evicted later. */
  loadArgument(index: number): Script {
    const script = this.#findOrAdd(this.parts.args.bytes(index));
    this.#recent.add(script);
    this.scripts.touch(script);
    this.#evictIfNeeded();
    return script;
  }

  /** Always keeps the most recent script, which is about to run. */
  #evictIfNeeded(): void {
    const { parts, scripts } = this;
    const maxBytes = parts.limitBytes() * MAX_SOURCE_SHARE;
    while (scripts.evictableCount > (scripts.evictableBytes > maxBytes ? 1 : MAX_EVAL_SCRIPTS)) {
      const script = scripts.evict();
      this.#recent.delete(script);
      this.#release(script);
      this.onEvicted();
    }
  }

  /** Frees the compiled code. The script's next call compiles it again. */
  #release(script: Script): void {
    if (script.generation === this.#generation) this.#runtime?.sandbox.release(script.reference);
    script.generation = NOT_COMPILED;
  }

  /** Compiles a script and returns its Lua registry reference. Throws a ReplyError on failure. */
  #compile(code: Uint8Array): number {
    this.#limitCompiledCode();
    const { sandbox } = this.#ensureRuntime();
    const reference = sandbox.compile(code.subarray(readShebang(code).length), "@user_script");
    if (typeof reference === "number") return reference;
    throw new ReplyError(`ERR Error compiling script (new function): ${reference}`);
  }

  #limitCompiledCode(): void {
    const limitBytes = this.parts.limitBytes();
    if (this.memoryBytes <= limitBytes * COLLECT_SHARE) return;
    this.#runtime?.sandbox.collectGarbage();
    if (this.memoryBytes <= limitBytes * MAX_COMPILED_SHARE) return;
    for (const script of this.scripts.all()) this.#release(script);
    this.#runtime?.sandbox.collectGarbage();
  }

  find(sha: string): Script | undefined {
    const bytes = new TextEncoder().encode(sha);
    return this.scripts.find(bytes, 0, bytes.length);
  }

  /** Empties the script cache. Keeps an interpreter that behaves like a new one, which takes milliseconds to create. */
  clear(): void {
    if (this.#runtime?.isLarge || this.#runtime?.sandbox.lua.hasLibraryState) this.#runtime = undefined;
    if (this.#runtime !== undefined) for (const script of this.scripts.all()) this.#release(script);
    this.#runtime?.resetCollector();
    this.scripts.clear();
    this.#recent.clear();
  }

  /**
   * Runs a script. Returns undefined on success; the caller must then call `reply`.
   * @param keyAt index of the first of the `keyCount` KEYS arguments; the remaining arguments become ARGV
   */
  run(script: Script, keyAt: number, keyCount: number): ScriptStop | undefined {
    this.scripts.touch(script);
    this.#keyAt = keyAt;
    this.#keyCount = keyCount;
    if (this.#runtime === undefined || script.generation !== this.#generation) {
      try {
        script.reference = this.#compile(script.code);
        script.generation = this.#generation;
      } catch (error) {
        if (error instanceof ReplyError) return failureOf(error.message);
        throw error;
      }
    }
    return this.#runtime!.run(script.reference, this.#prepare);
  }

  resume(): ScriptStop | undefined {
    return this.#runtime!.resume();
  }

  /** Writes the script's return value as the reply. */
  reply(): ScriptFailure | undefined {
    return this.#runtime!.reply();
  }

  /** Sets the globals KEYS and ARGV from the request's arguments. */
  readonly #prepare: HostFunction = (L) => {
    const runtime = this.#runtime!;
    const argAt = this.#keyAt + this.#keyCount;
    runtime.setArguments(L, "KEYS", this.#keyAt, argAt);
    runtime.setArguments(L, "ARGV", argAt, this.parts.args.count);
    return 0;
  };
}

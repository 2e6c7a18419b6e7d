// EVAL and its family without the server around them: scripts are compiled once and kept, run with their keys and arguments,
// and what they return becomes a reply. The interpreter is made when the first script comes.
// After a failure it is replaced, and each script is compiled again when it is next called.
import { ReplyError } from "../resp/errors.ts";
import type { HostFunction } from "./lua/lua.ts";
import { failureOf } from "./sandbox/failures.ts";
import type { ScriptFailure, ScriptStop } from "./sandbox/sandbox.ts";
import { type Script, Scripts } from "./scripts.ts";
import { readShebang } from "./shebang.ts";
import { World, type WorldParts } from "./world.ts";

export class ScriptEngine {
  readonly scripts = new Scripts();
  #world: World | undefined;
  /** Counts interpreters. Scripts store this number: a reference would keep a discarded interpreter's memory alive. */
  #generation = 0;
  /** Of the request at hand: where its keys begin and how many there are. */
  #keyAt = 0;
  #keyCount = 0;

  constructor(private readonly parts: WorldParts) {}

  /** What Lua's values take, bytes; 0 = there is no interpreter yet. */
  get memoryBytes(): number {
    return this.#world?.memoryBytes ?? 0;
  }

  #open(): World {
    if (this.#world !== undefined) return this.#world;
    this.#generation++;
    return (this.#world = new World(this.parts, () => (this.#world = undefined)));
  }

  /** The script of this text, compiled unless it is there. Throws a ReplyError when it cannot be. */
  load(code: Uint8Array): Script {
    const sha = this.parts.host.sha1(code);
    const known = this.find(sha);
    if (known !== undefined) return known;
    const { flags } = readShebang(code);
    const reference = compile(this.#open(), code);
    const script = { name: sha, code, flags, generation: this.#generation, reference };
    this.scripts.add(script);
    return script;
  }

  find(sha: string): Script | undefined {
    const bytes = new TextEncoder().encode(sha);
    return this.scripts.find(bytes, 0, bytes.length);
  }

  /** Forgets all scripts, and the interpreter with all it holds. */
  clear(): void {
    this.scripts.clear();
    this.#world = undefined;
  }

  /**
   * Runs a script; `reply` is to follow unless it fails.
   * @param keyAt argument that is the first of `keyCount` KEYS; those behind them are ARGV
   */
  run(script: Script, keyAt: number, keyCount: number): ScriptStop | undefined {
    this.#keyAt = keyAt;
    this.#keyCount = keyCount;
    if (this.#world === undefined || script.generation !== this.#generation) {
      try {
        script.reference = compile(this.#open(), script.code);
        script.generation = this.#generation;
      } catch (error) {
        if (error instanceof ReplyError) return failureOf(error.message);
        throw error;
      }
    }
    return this.#world!.run(script.reference, this.#prepare);
  }

  /** Goes on with the script that was suspended. */
  resume(): ScriptStop | undefined {
    return this.#world!.resume();
  }

  /** Replies with what the script returned. */
  reply(): ScriptFailure | undefined {
    return this.#world!.reply();
  }

  /** The request's words become globals that scripts see. */
  readonly #prepare: HostFunction = (L, lua) => {
    const world = this.#world!;
    const argAt = this.#keyAt + this.#keyCount;
    world.pushWords(L, this.#keyAt, argAt);
    world.sandbox.setGlobal(L, lua.name("KEYS"));
    world.pushWords(L, argAt, this.parts.args.count);
    world.sandbox.setGlobal(L, lua.name("ARGV"));
    return 0;
  };
}

/** Throws a ReplyError when the text is no script. */
function compile({ sandbox }: World, code: Uint8Array): number {
  const reference = sandbox.compile(code.subarray(readShebang(code).length), "@user_script");
  if (typeof reference === "number") return reference;
  throw new ReplyError(`ERR Error compiling script (new function): ${reference}`);
}

// Runs commands in the test process, using the real command table and WebAssembly engine but no server. Each
// call returns the parsed reply and the commands that would be propagated to replicas.
import { RDB_VERSION_NEWEST } from "../../../assembly/rdb/format.ts";
import * as abi from "../../../assembly/abi.ts";
import * as codes from "../../../assembly/status.ts";
import type { Client } from "../../../src/commands/client.ts";
import type { Context, Handler, Server } from "../../../src/commands/context.ts";
import { commandTable } from "../../../src/commands/families.ts";
import { engineRefusal } from "../../../src/commands/refusal.ts";
import type { Command } from "../../../src/commands/family.ts";
import { UNKNOWN } from "../../../src/commands/table.ts";
import { ReplyArena } from "../../../src/engine/arena.ts";
import { Args } from "../../../src/engine/args.ts";
import { bindCommand } from "../../../src/engine/exports.ts";
import { InnerRequests } from "../../../src/engine/inner.ts";
import { Keys } from "../../../src/engine/keys.ts";
import { Rdb } from "../../../src/engine/rdb.ts";
import { Memory } from "../../../src/engine/memory.ts";
import { eachRecord } from "./records.ts";
import { RequestArena } from "../../../src/engine/request-memory.ts";
import { SeriesStore } from "../../../src/engine/series/store.ts";
import { ReplyError } from "../../../src/resp/errors.ts";
import { Reply } from "../../../src/resp/reply.ts";
import { type Argument, type Reply as Read, ReplyReader } from "../resp.ts";
import { SERIES_DEFAULTS } from "../series/defaults.ts";
import { isFieldExpiry } from "../../../src/engine/events.ts";
import { checkReply } from "../unexpected.ts";

/** A propagated command. Its arguments are decoded as Latin-1. */
export type Record = readonly string[];

export interface RunResult {
  readonly reply: Read;
  readonly records: readonly Record[];
  /** The amount that the command adds to the count of changes since the last save. */
  readonly changes: number;
}

export interface InProcessOptions {
  readonly nowMs?: number;
  readonly protocol?: 2 | 3;
  readonly clusterEnabled?: boolean;
  readonly keepsExpired?: boolean;
  /**
   * If true, a command that has a shortcut (a fast path in the engine) runs the shortcut instead of its
   * TypeScript handler.
   */
  readonly shortcuts?: boolean;
  /** Maximum size of the WebAssembly memory. */
  readonly limitBytes?: number;
}

const WRONG_ARITY = new ReplyError("ERR wrong number of arguments");

export class InProcess {
  readonly memory: Memory;
  readonly keys: Keys;
  readonly rdb: Rdb;
  /** Number of requests that the engine passed back to a TypeScript handler. */
  fallbackCount = 0;
  readonly client = {
    boundDatabase: 0,
    id: 1,
    name: "",
    database: 0,
    protocol: 2 as const,
    cannotBlock: true,
    user: { isRestricted: false },
  };
  readonly #args: Args;
  readonly #arena: ReplyArena;
  readonly #requests: RequestArena;
  readonly #inner: InnerRequests;
  readonly #reply: Reply;
  /** Created on first use, because a store allocates engine memory. */
  #seriesStore: SeriesStore | undefined;
  #records: Record[] = [];
  #changes = 0;
  #isRewritten = false;

  constructor(private readonly options: InProcessOptions = {}) {
    const { limitBytes } = options;
    this.memory = new Memory({ seed: [1, 2, 3, 4], ...(limitBytes === undefined ? {} : { limitBytes }) });
    this.#args = new Args(this.memory);
    this.#arena = new ReplyArena(this.memory);
    this.#requests = new RequestArena(this.memory);
    this.#inner = new InnerRequests(this.#requests);
    this.#reply = new Reply(this.#arena);
    this.keys = new Keys(this.memory, () => 0.5);
    this.rdb = new Rdb(this.memory);
    this.memory.nowMs = options.nowMs ?? 1_700_000_000_000;
    this.#reply.protocol = options.protocol ?? 2;
    this.memory.setU32(abi.STATE_PROTOCOL, this.#reply.protocol);
  }

  /** Like `run`, but throws if the reply is an error. */
  must(...args: readonly Argument[]): RunResult {
    const result = this.run(...args);
    checkReply(result.reply.value, args);
    return result;
  }

  run(...args: readonly Argument[]): RunResult {
    this.#writeRequest(args.map((arg) => (arg instanceof Uint8Array ? arg : Buffer.from(String(arg)))));
    this.#records = [];
    this.#changes = 0;
    this.#isRewritten = false;
    this.#arena.reset();
    try {
      const made = this.#execute(); // not `+=`: handlers update #changes during the call
      this.#changes += made;
    } catch (error) {
      if (!(error instanceof ReplyError)) throw error;
      this.#arena.truncate(0);
      this.#reply.error(error);
    }
    this.#settleExpired();
    if (this.#changes > 0 && !this.#isRewritten) this.#records.push(this.#request());
    const reader = new ReplyReader();
    reader.feed(this.#arena.written());
    const reply = reader.next();
    if (reply === undefined || reader.rest.length > 0)
      throw new Error(`expected exactly one reply to ${String(args[0])}`);
    return { reply, records: this.#records, changes: this.#changes };
  }

  /**
   * Writes a request to engine memory as the server's request decoder does. The arguments' bytes go to the
   * request buffer, and their pointers and lengths go to the argv table.
   */
  #writeRequest(args: readonly Uint8Array[]): void {
    const { memory } = this;
    const size = args.reduce((sum, arg) => sum + arg.length, 0);
    if (size > this.#requests.sizeBytes || !this.#requests.reserveArgv(args.length))
      throw new Error("request too large");
    let at = this.#requests.ptr;
    for (const [i, arg] of args.entries()) {
      memory.bytes.set(arg, at);
      memory.u32[this.#requests.argv + i * 2] = at;
      memory.u32[this.#requests.argv + i * 2 + 1] = arg.length;
      at += arg.length;
    }
    memory.setU32(abi.STATE_ARGC, args.length);
    memory.database = this.client.database;
  }

  #execute(): number {
    const { memory } = this;
    const id = commandTable.resolve(memory.bytes, memory.u32, this.#requests.argv, this.#args.count);
    if (id === UNKNOWN) throw new ReplyError("ERR unknown command");
    if (!commandTable.acceptsCount(id, this.#args.count)) throw WRONG_ARITY;
    const first = commandTable.firstKey[id] ?? 0;
    if (first > 0) memory.setU32(abi.STATE_SLOT, memory.slotOf(this.#args.at(first)));
    const { command } = commandTable.rows[id]!;
    const run = this.#runOf(command);
    if (run === undefined) throw new Error("a container command was called without a subcommand");
    if (typeof run === "function") return this.#handle(run);
    const status = bindCommand(memory.wasm, run)();
    const outcome = status === codes.REPLY_BY_REFERENCE ? memory.wasm.replyResult() : status;
    if (outcome === codes.LEFT_TO_HANDLER) {
      this.fallbackCount++;
      return this.#handle(command.blockingHandler ?? (command.run as Handler));
    }
    if (outcome < 0) throw engineRefusal(commandTable, id, outcome, memory, this.#args);
    if (outcome < codes.RECORDED) return outcome;
    this.#isRewritten = true;
    this.#settleExpired();
    eachRecord(memory, (parts) => {
      this.#records.push(parts.map((part) => Buffer.from(memory.copy(part)).toString("latin1")));
    });
    return outcome - codes.RECORDED;
  }

  #handle(run: Handler): number {
    run(this.#context(), this.#args, this.#reply);
    return 0;
  }

  #runOf({ run, shortcut }: Command): Command["run"] {
    return this.options.shortcuts === true ? (shortcut ?? run) : run;
  }

  #context(): Context {
    const { options } = this;
    const seriesStore = (): SeriesStore => (this.#seriesStore ??= new SeriesStore(this.memory));
    return {
      steadyMs: 0,
      nowMs: this.memory.nowMs,
      keys: this.keys,
      rdb: this.rdb,
      client: this.client as Client,
      server: {
        clusterEnabled: options.clusterEnabled ?? false,
        databaseScope: {
          count: abi.DATABASE_COUNT,
          hasAll: options.clusterEnabled !== true,
          hasUsedOthers: false,
        },
        keepsExpired: options.keepsExpired ?? false,
        table: commandTable,
        tracking: { start: () => {}, stop: () => {} },
        databases: {
          flush: (database) =>
            database === undefined ? this.keys.databases.flushAll() : this.keys.databases.flush(database),
          flushSlot: (slot) => void this.keys.slots.flushSlot(slot),
          reload: (): boolean => {
            throw new Error("DEBUG RELOAD needs a node");
          },
          swap: (a, b) => this.keys.databases.swap(a, b),
        },
        replication: {
          master: { hasForeignReplica: false, streamRdbVersion: RDB_VERSION_NEWEST },
        } as Server["replication"],
        series: {
          defaultRules: [],
          defaults: SERIES_DEFAULTS,
          get store() {
            return seriesStore();
          },
        } as Partial<Server["series"]> as Server["series"],
        restores: { take: () => undefined },
        admin: { config: { text: () => "0" } } as unknown as Server["admin"],
      } as Partial<Server> as Server,
      isLogged: true,
      changed: (count = 1) => {
        this.#changes += count;
      },
      run: (command, words, keyAt = 1) => {
        const replyAt = this.#arena.length;
        const outcome = this.#inner.run(command, words, keyAt);
        if (outcome === 0) this.#arena.truncate(replyAt);
        this.#changes += outcome;
        return outcome > 0;
      },
      runAtomically(command, words) {
        this.run(command, words);
      },
      read: (command, words, keyAt = 1) => {
        this.#inner.run(command, words, keyAt);
      },
      notify: () => {},
      typeToOverwrite: () => abi.TYPE_NONE,
      notifyOverwrite: () => {},
      countAsExpired: () => {},
      relay: () => {},
      redact: () => {},
      propagateEncoded: (requests) => {
        const reader = new ReplyReader();
        for (const request of requests) reader.feed(request);
        for (let next = reader.next(); next !== undefined; next = reader.next()) {
          const { items } = next.value as { items: readonly { bytes?: Buffer }[] };
          this.#context().propagate(...items.map(({ bytes }) => bytes!));
        }
      },
      propagate: (...parts) => {
        this.#changes++;
        this.#isRewritten = true;
        this.#settleExpired();
        this.#records.push(
          parts.map((part) => {
            if (typeof part === "string") return Buffer.from(part).toString("latin1");
            return Buffer.from(part instanceof Uint8Array ? part : this.memory.copy(part)).toString("latin1");
          }),
        );
      },
    };
  }

  /** True if the last request's arguments in engine memory still equal `args`. */
  isAsSent(args: readonly Argument[]): boolean {
    return args.every((arg, i) => {
      const sent = arg instanceof Uint8Array ? arg : Buffer.from(String(arg));
      const { ptr, length } = this.#args.at(i);
      return Buffer.compare(sent, this.memory.bytes.subarray(ptr, ptr + length)) === 0;
    });
  }

  #request(): Record {
    return Array.from({ length: this.#args.count }, (_, i) => this.#args.latin1(i));
  }

  #settleExpired(): void {
    const fields: string[] = [];
    this.memory.takeEvents(({ kind, key }) => {
      const name = Buffer.from(key).toString("latin1");
      if (kind === abi.EVENT_EXPIRED) this.#records.push(["DEL", name]);
      else if (kind === abi.EVENT_FIELD_EXPIRED) fields.push(name);
      else if (isFieldExpiry(kind)) this.#records.push(["HDEL", name, ...fields.splice(0)]);
    });
  }
}

// Reads a batch of small values with ordinary commands. The readings of all keys advance together, one pipeline per
// step, so the number of round trips does not depend on the number of keys.
import { printableLine } from "../../../base/printable.ts";
import type { Request } from "../../../client/command-link.ts";
import { isError, isRefusal, isUnknownCommand, textOf } from "../../../client/replies.ts";
import { monotonicMs } from "../../../io/clock.ts";
import { keyText } from "../../../rdb/errors.ts";
import { MODULE_TYPES, moduleTypeNamed } from "../../../rdb/module-types.ts";
import { unsupportedTypeName } from "../../../rdb/unsupported.ts";
import type { ReplyError } from "../../../resp/errors.ts";
import type { RawReply } from "../../../resp/reply-reader.ts";
import type { KeySink } from "../../model.ts";
import { expireAtOf, isChangeError, isSameExpiry, type KeyServer, NO_KEY } from "../live/key-server.ts";
import { asOperatorError, type ValueDecoder } from "../values.ts";
import { readCollection, readHash, readString } from "./collections.ts";
import { asUnsupported, type Delivery, type Reading } from "./model.ts";
import { readModuleValue } from "./modules.ts";
import { readStream } from "./streams.ts";

const MEMBER_EXPIRIES_LOST =
  "The server can expire fields or members in a way that ordinary commands cannot read. A copy keeps such elements forever, and verify ignores their expiry times.";

/** `changed` and `emptied`: the key was written during the read, and must be read again. */
export type Result =
  | { readonly kind: "value"; deliver(): void }
  | { readonly kind: "missing" | "changed" | "emptied" }
  | { readonly kind: "error"; readonly command: string; readonly error: ReplyError };

/** Returns the part of a command's name before the dot, such as `CF`. */
const familyOf = (command: string): string => command.split(".")[0]!;

/** How a server expires the elements of a collection. */
interface ElementExpiry {
  readonly hasFieldExpiries: boolean;
  /** True for Dragonfly, KeyDB, and a server that has disabled HPEXPIRETIME. */
  readonly isUnreadable: boolean;
}

/** The state of one key during `read`. */
interface Task {
  readonly key: Uint8Array;
  reading?: Reading;
  /** The next request of the reading. */
  request: Request;
  expireAtMs?: number | undefined;
  result?: Result;
}

export class PlainReader {
  /** By address. */
  readonly #elementExpiries = new Map<string, ElementExpiry>();

  constructor(private readonly decoder: ValueDecoder) {}

  /** Returns one result for each key. A value reaches the sink when the caller delivers it. */
  async read(server: KeyServer, keys: readonly Uint8Array[], sink: KeySink): Promise<Result[]> {
    const { hasFieldExpiries } = await this.#elementExpiry(server);
    const tasks = keys.map((key): Task => ({ key, request: ["TYPE", key] }));
    const open = (): Task[] => tasks.filter(({ result }) => result === undefined);
    const requestsOf = (batch: readonly Task[]): Request[] => batch.map(({ request }) => request);

    const types = await server.pipeline(requestsOf(tasks));
    if (types.some(hasMembers)) await this.warnOfExpiries(server, sink);
    for (const [i, task] of tasks.entries()) {
      if (!isError(types[i])) task.reading = this.#readingOf(textOf(types[i]), task.key, hasFieldExpiries);
      this.#advance(server, task, types[i]!, sink);
    }

    // As with DUMP, the expiry is read before and after the value, because a read-only user may not run MULTI.
    const [command, started, startedAtMs] = [server.expiryCommand, open(), monotonicMs()];
    const replies = await server.pipeline(
      started.flatMap(({ key, request }) => [[command, key], request, [command, key]]),
    );
    const elapsedMs = monotonicMs() - startedAtMs;
    for (const [i, task] of started.entries()) {
      const [before, reply, after] = [replies[3 * i], replies[3 * i + 1], replies[3 * i + 2]];
      const error = [before, after].find(isError);
      if (error !== undefined) task.result = { kind: "error", command, error };
      else if (after === NO_KEY || !isSameExpiry(command, Number(before), Number(after), elapsedMs))
        task.result = { kind: "changed" };
      else {
        task.expireAtMs = expireAtOf(command, Number(after), server.clockOffsetMs);
        this.#advance(server, task, reply!, sink);
      }
    }

    for (let batch = open(); batch.length > 0; batch = open())
      for (const [i, reply] of (await server.pipeline(requestsOf(batch))).entries())
        this.#advance(server, batch[i]!, reply, sink);
    return tasks.map(({ result }) => result!);
  }

  /** Call it for a set, a sorted set or a hash. */
  async warnOfExpiries(server: KeyServer, sink: KeySink): Promise<void> {
    if ((await this.#elementExpiry(server)).isUnreadable) sink.loss?.(MEMBER_EXPIRIES_LOST);
  }

  /** The probes lack their arguments. A server checks the name and the arity before the permissions. */
  async #elementExpiry({ link }: KeyServer): Promise<ElementExpiry> {
    const known = this.#elementExpiries.get(link.address);
    if (known !== undefined) return known;
    const replies = await link.pipeline([["HPEXPIRETIME"], ["HTTL"], ["FIELDTTL"], ["EXPIREMEMBER"]]);
    const hasFieldExpiries = !isUnknownCommand(replies[0]);
    const isUnreadable = replies
      .slice(hasFieldExpiries ? 2 : 1)
      .some((reply) => isError(reply) && reply.message.includes("wrong number of arguments"));
    this.#elementExpiries.set(link.address, { hasFieldExpiries, isUnreadable });
    return { hasFieldExpiries, isUnreadable };
  }

  *#readingOf(type: string, key: Uint8Array, hasFieldExpiries: boolean): Reading {
    if (type === "none") return "missing";
    if (type === "string") return yield* readString(key);
    if (type === "list" || type === "set" || type === "zset") return yield* readCollection(type, key);
    if (type === "hash") return yield* readHash(key, hasFieldExpiries);
    if (type === "stream") return yield* readStream(key, this.decoder);
    const moduleType = moduleTypeNamed(type);
    if (moduleType !== undefined) return yield* readModuleValue(moduleType, key, this.decoder);
    return asUnsupported(unsupportedTypeName(printableLine(type)));
  }

  /** Passes the reply to the task's reading, and stores the next request or the result. */
  #advance({ database }: KeyServer, task: Task, reply: RawReply, sink: KeySink): void {
    const { key } = task;
    const valueOf = (delivery: Delivery): Result => ({
      kind: "value",
      deliver: () => decoding(key, () => delivery({ database, key, expireAtMs: task.expireAtMs }, sink)),
    });
    if (!isError(reply)) {
      const { done, value } = decoding(key, () => task.reading!.next(reply));
      if (!done) task.request = value;
      else task.result = typeof value === "string" ? { kind: value } : valueOf(value);
    } else if (isChangeError(reply.message)) task.result = { kind: "changed" };
    else {
      const command = String(task.request[0]);
      // Unlike the commands of the basic types, those of a module are often missing, so such keys can be skipped.
      const module = isRefusal(reply)
        ? MODULE_TYPES.find(({ probe }) => familyOf(probe) === familyOf(command))
        : undefined;
      task.result = module
        ? valueOf(asUnsupported(`a ${module.noun} on a server that refuses ${command}`))
        : { kind: "error", command, error: reply };
    }
  }
}

const hasMembers = (type: RawReply): boolean => type === "set" || type === "zset" || type === "hash";

function decoding<T>(key: Uint8Array, decode: () => T): T {
  try {
    return decode();
  } catch (error) {
    throw asOperatorError(error, `key ${keyText(key)}`);
  }
}

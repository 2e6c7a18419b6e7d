// Turns the commands of a request into steps: a request for the pool, an extension, or a refusal.
import { flagBit } from "../../commands/flags.ts";
import type { Row } from "../../commands/table.ts";
import { ReplyError } from "../../resp/errors.ts";
import { type Backend, isCluster } from "./backend.ts";
import { isRestToken, readOnlyError, refusalOf, rowOf } from "./commands.ts";
import { type Extension, loadRewritten, restToken, scanWithType } from "./extensions.ts";
import type { Arguments, Command, Words } from "./json-request.ts";
import { hasKeyLockingFlag, KeyLockingScripts } from "./key-locking.ts";
import { arrayText } from "./resp-text.ts";
import type { Tokens } from "./tokens.ts";

export interface RequestStep {
  readonly kind: "request";
  readonly words: Arguments;
  /** The words without their tail, in RESP. */
  readonly text: string;
  /** The number of arguments per key if the command is split by slot, or else 0. */
  readonly splitStep: number;
  /** Undefined unless the command has exactly one key. */
  readonly key: string | undefined;
  readonly isBlocking: boolean;
}

export type Step =
  | RequestStep
  | { readonly kind: "extension"; readonly name: string; readonly run: Extension }
  | { readonly kind: "refusal"; readonly error: ReplyError };

const refusal = (error: ReplyError): Step => ({ kind: "refusal", error });

const withTail = (words: Words, { tail }: Arguments): Arguments =>
  tail === undefined ? words : Object.assign(words, { tail });

export class Planner {
  readonly #scripts = new KeyLockingScripts();

  constructor(
    private readonly backend: Backend,
    private readonly tokens: Tokens,
  ) {}

  /** Returns a promise only in the rare cases that need a fact from a server. */
  plan(command: Command, isReadOnly: boolean): Step | Promise<Step> {
    if (command instanceof ReplyError) return refusal(command);
    const row = rowOf(this.backend.pool.commands.table, command);
    return row === undefined
      ? this.#planUnknown(command, isReadOnly)
      : this.#planKnown(row, command, isReadOnly);
  }

  /** A command that no table describes is never forwarded: it could be a renamed SELECT, or a write. */
  async #planUnknown(words: Arguments, isReadOnly: boolean): Promise<Step> {
    if (isRestToken(words)) {
      const name = "acl|resttoken";
      return isReadOnly
        ? refusal(readOnlyError(name))
        : { kind: "extension", name, run: restToken(this.tokens, words) };
    }
    const failure = await this.backend.learnCommands();
    const { table } = this.backend.pool.commands;
    const row = rowOf(table, words);
    if (row !== undefined) return this.#planKnown(row, words, isReadOnly);
    const name = words.slice(0, table.named(words[0]!)?.subcommands.length ? 2 : 1).join(" ");
    const cause = failure === undefined ? "" : `, and the server's commands cannot be listed: ${failure}`;
    return refusal(new ReplyError(`ERR unknown command '${name.slice(0, 128)}'${cause}`));
  }

  #planKnown(row: Row, words: Arguments, isReadOnly: boolean): Step | Promise<Step> {
    const { pool } = this.backend;
    const error = refusalOf(pool.commands.table, row, isReadOnly);
    if (error !== undefined) return refusal(error);
    if (isReadOnly && row.command.runs !== undefined) return this.#planReadOnlyScript(row, words);
    // No redirect corrects a SCAN that is sent to a former master.
    if (isCluster(pool) && row.fullName === "scan")
      return pool.set.redirects!.syncMasters().then(() => this.#planAllowed(row, words));
    return this.#planAllowed(row, words);
  }

  /** On Redis and Valkey, a stored script could list keys or run administrative commands for a read-only token. */
  async #planReadOnlyScript(row: Row, words: Arguments): Promise<Step> {
    const reason = await this.backend.checkScriptRestriction();
    if (reason === undefined) return await this.#planAllowed(row, words);
    return refusal(new ReplyError(`NOPERM this read-only token cannot run scripts, because ${reason}`));
  }

  #planAllowed(row: Row, first: Arguments): Step | Promise<Step> {
    const name = row.fullName;
    const more = first.tail?.keep(this.#countNeededWords(row, first));
    const words = more === undefined ? first : withTail([...first, ...more], more);
    if (hasKeyLockingFlag(name, words)) return this.#planKeyLocking(row, words);
    const run = name === "scan" ? scanWithType(words) : undefined;
    if (run !== undefined) return { kind: "extension", name, run };
    return this.#request(row, withTail(this.#scripts.translateShas(name, words), words));
  }

  /** Returns how many words of the tail an extension or the routing must see. */
  #countNeededWords({ fullName, command: { keys = [] } }: Row, words: Arguments): number {
    const { pool } = this.backend;
    if (fullName === "scan" || fullName === "script|exists") return Infinity;
    if (!isCluster(pool)) return 0;
    const { table, routes, handlers } = pool.commands;
    const { id } = table.named(fullName)!;
    const { type } = routes.of[id]!;
    if (handlers[id] !== undefined || type === "everywhere") return Infinity;
    if (type === "split") return table.hasPlainKeys[id] === 1 && table.lastKey[id] === -1 ? 0 : Infinity;
    if (table.hasPlainKeys[id] === 1 || keys.length === 0) return 0;
    // The keys of a script or of ZUNION follow their number.
    const { begin, find } = keys.at(-1)!;
    if (find === "unknown" || !("keynum" in find) || begin === "unknown" || !("index" in begin))
      return Infinity;
    return Math.max(0, parseInt(words[begin.index]!, 10) || 0) * find.keynum[2];
  }

  async #planKeyLocking(row: Row, words: Arguments): Promise<Step> {
    const name = row.fullName;
    const sent = (await this.backend.isSlotmesh()) ? words : this.#scripts.removeFlag(name, words);
    if (name === "script|load" && sent !== words)
      return { kind: "extension", name, run: loadRewritten(words, sent) };
    return this.#request(row, withTail(sent, words));
  }

  #request({ fullName }: Row, words: Arguments): Step {
    const { table, routes } = this.backend.pool.commands;
    const { id } = table.named(fullName)!; // the table may have been replaced while the plan waited
    const keyAt = routes.onlyKey[id]!;
    const isBlocking = (table.flags[id]! & flagBit.blocking) !== 0;
    return {
      kind: "request",
      words,
      text: arrayText(words),
      splitStep: routes.of[id]!.type === "split" ? table.keyStep[id]! : 0,
      key: keyAt === 0 ? undefined : words[keyAt],
      isBlocking,
    };
  }
}

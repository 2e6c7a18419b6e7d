// MIGRATE, which transfers keys to another server and deletes them here unless COPY is given. This file
// parses the request. The transfer is in server/migration/, and the client waits until it finishes.
import type { Args } from "../../engine/args.ts";
import { MIGRATE_KEY_NOT_EMPTY, SYNTAX, cannotBlockInExec } from "../../resp/errors.ts";
import type { Reply } from "../../resp/reply.ts";
import { integerAt, redactAfter } from "../arguments.ts";
import type { Context } from "../context.ts";
import type { KeyFinder, Words } from "../key-finders.ts";
import type { KeyFlag } from "../keyspec.ts";

/** Argument indexes. */
const HOST = 1;

const PORT = 2;

export const KEY = 3;

const DATABASE = 4;

const TIMEOUT = 5;

const OPTIONS = 6;

/** Used if the timeout argument is zero or negative. */
const DEFAULT_TIMEOUT_MS = 1000;

export function migrate(ctx: Context, args: Args, reply: Reply): void {
  redactAfter(ctx, args, "AUTH", 1);
  redactAfter(ctx, args, "AUTH2", 2);
  const options = readOptions(args);
  const timeout = Number(integerAt(args, TIMEOUT));
  const database = integerAt(args, DATABASE);
  const keys = ctx.keys.moving(options.keysFrom, options.keysTo);
  if (keys === undefined) return reply.simple("NOKEY");
  if (ctx.client.cannotBlock) {
    keys.close();
    throw cannotBlockInExec("MIGRATE");
  }
  ctx.server.migration.begin(ctx.client, {
    host: args.latin1(HOST),
    port: leadingInteger(args.latin1(PORT)),
    keys,
    database,
    timeoutMs: timeout > 0 ? timeout : DEFAULT_TIMEOUT_MS,
    copy: options.copy,
    replace: options.replace,
    auth: options.auth,
  });
}

interface Options {
  readonly copy: boolean;
  readonly replace: boolean;
  readonly auth: readonly Uint8Array[] | undefined;
  readonly keysFrom: number;
  readonly keysTo: number;
}

function readOptions(args: Args): Options {
  let copy = false;
  let replace = false;
  let auth: readonly Uint8Array[] | undefined;
  for (let at = OPTIONS; at < args.count; at++) {
    const more = args.count - 1 - at;
    if (args.is(at, "COPY")) {
      copy = true;
    } else if (args.is(at, "REPLACE")) {
      replace = true;
    } else if (args.is(at, "AUTH") && more >= 1) {
      // Keep the user name from an earlier AUTH2 option.
      auth = [...(auth?.length === 2 ? [auth[0]!] : []), args.bytes(++at)];
    } else if (args.is(at, "AUTH2") && more >= 2) {
      auth = [args.bytes(++at), args.bytes(++at)];
    } else if (args.is(at, "KEYS")) {
      if (args.length(KEY) > 0) throw MIGRATE_KEY_NOT_EMPTY;
      return { copy, replace, auth, keysFrom: at + 1, keysTo: args.count };
    } else {
      throw SYNTAX;
    }
  }
  return { copy, replace, auth, keysFrom: KEY, keysTo: KEY + 1 };
}

/**
 * Parses a leading integer like C's `atoi`, but without overflow. A number too large for an int is not a
 * valid port anyway.
 */
function leadingInteger(text: string): number {
  return Number(/^[\t-\r ]*([+-]?\d+)/.exec(text)?.[1] ?? 0);
}

const MOVED: readonly KeyFlag[] = ["RW", "access", "delete"];

/** Returns the number of values that follow the option at `at`. */
function argumentsOf(words: Words, at: number): number {
  if (words.is(at, "AUTH")) return 1;
  return words.is(at, "AUTH2") ? 2 : 0;
}

export const findMigrateKeys: KeyFinder = (words, found) => {
  for (let at = OPTIONS; at < words.count; at += 1 + argumentsOf(words, at)) {
    if (!words.is(at, "KEYS")) continue;
    if (words.latin1(KEY) !== "") return false;
    for (let key = at + 1; key < words.count; key++) found.add(key, MOVED);
    return true;
  }
  found.add(KEY, MOVED);
  return true;
};

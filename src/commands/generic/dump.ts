// DUMP and RESTORE, which serialize and deserialize a value in Redis's RDB payload format. RESTORE-ASKING is
// the variant that MIGRATE sends: it is also accepted for a slot that is being imported.
import { EVENT_DEL, EVENT_RESTORE } from "../../../assembly/abi.ts";
import {
  RDB_PAYLOAD_FOOTER,
  RDB_TYPE_HASH,
  RDB_TYPE_MODULE,
  RDB_VERSION_TEMPLATES,
} from "../../../assembly/rdb/format.ts";
import type { Args } from "../../engine/args.ts";
import { engine } from "../../engine/exports.ts";
import { LOOKUP_READ, type Keys } from "../../engine/keys.ts";
import type { IncomingValue } from "../../engine/incoming.ts";
import type { Rdb } from "../../engine/rdb.ts";
import type { Conversion, SteppedRestore } from "../../engine/stepped-restore.ts";
import { keyText, RdbError, UnsupportedDataError, unsupportedText } from "../../rdb/errors.ts";
import { foreignTypeName } from "../../rdb/foreign-formats.ts";
import { HashTemplates, isTemplateType } from "../../rdb/hash-templates.ts";
import { codecOf } from "../../rdb/keyspace-sink.ts";
import { payloadVersion } from "../../rdb/payload.ts";
import { describeUnsupported, isExtendedValue, isUnsupportedType } from "../../rdb/unsupported.ts";
import {
  BUSY_KEY,
  INVALID_FREQUENCY,
  INVALID_IDLE,
  INVALID_TTL,
  PAYLOAD_DAMAGED,
  ReplyError,
  SYNTAX,
  UNSUPPORTED_PAYLOAD_PREFIX,
} from "../../resp/errors.ts";
import type { Reply } from "../../resp/reply.ts";
import { integerAt } from "../arguments.ts";
import type { Context } from "../context.ts";
import { hasPassed, MAX_EXPIRY_MS, formatExpiry } from "../expiry.ts";
import { type Command, keyAt } from "../family.ts";
import { documentGrowth } from "../json/rows.ts";
import { propagatePortably } from "./portable-restore.ts";

const MAX_FREQUENCY = 255n;

/** A step size large enough to decode a whole payload at once. */
const WHOLE = 2 ** 30;

interface Options {
  readonly replace: boolean;
  readonly isAbsolute: boolean;
  readonly idleSeconds: number | undefined;
  readonly frequency: number | undefined;
}

export function dump(ctx: Context, args: Args, reply: Reply): void {
  const payload = ctx.rdb.dump(args.at(1), LOOKUP_READ);
  if (payload === undefined) reply.null();
  else reply.bulk(payload);
}

function restore(ctx: Context, args: Args, reply: Reply): void {
  const options = readOptions(args);
  const key = args.at(1);
  if (!options.replace && ctx.keys.has(key)) throw BUSY_KEY;
  const reading =
    ctx.server.restores.take() ??
    ctx.rdb.beginRestore(
      key,
      args.at(3),
      expiryOf(args, options.isAbsolute, ctx.nowMs),
      conversionOf(ctx.rdb, args),
    );
  while (!reading.isDone) reading.step(WHOLE);
  const value = takeValue(ctx, args, reading);
  const { expireAtMs } = reading;
  if (expireAtMs !== 0 && hasPassed(ctx, expireAtMs)) {
    value.abandon();
    ctx.countAsExpired();
    if (!ctx.keys.delete(key)) return reply.ok();
    ctx.notify(EVENT_DEL, key);
    reply.ok();
    return ctx.propagate("DEL", key);
  }
  const oldType = ctx.typeToOverwrite(key);
  const clock = ctx.keys.clocks.clockFor(options);
  const store = (): void => value.store(ctx.client.database);
  if (clock === undefined) store();
  else ctx.keys.clocks.withAccessClock(clock, store);
  ctx.notify(EVENT_RESTORE, key);
  ctx.notifyOverwrite(oldType, key);
  if (ctx.client.database === 0) ctx.server.cluster?.noteImport(ctx.keys.slotOf(key));
  reply.ok();
  if (propagatePortably(ctx, args, expireAtMs)) return;
  if (expireAtMs === 0 || options.isAbsolute) return ctx.changed();
  const rest = Array.from({ length: args.count - 3 }, (_, i) => args.at(i + 3));
  ctx.propagate(args.at(0), key, formatExpiry(expireAtMs), ...rest, "ABSTTL");
}

/** Returns the conversion that the payload of a RESTORE request needs if it is a hash with a template. */
export function conversionOf(rdb: Rdb, args: Args): Conversion | undefined {
  const payload = args.view(3);
  const type = payload[0]!;
  if (payload.length <= RDB_PAYLOAD_FOOTER || !isTemplateType(type, payloadVersion(payload)))
    return undefined;
  const key = args.bytes(1);
  const open: Conversion["open"] = (incoming) => {
    const value = new HashTemplates(codecOf(rdb)).open(key, type, incoming);
    return {
      get needed(): number {
        return value.needed;
      },
      feed(bytes) {
        try {
          return value.feed(bytes);
        } catch (error) {
          if (error instanceof UnsupportedDataError)
            throw new ReplyError(`${UNSUPPORTED_PAYLOAD_PREFIX}${keyText(key)}: ${error.message}`);
          throw error instanceof RdbError ? PAYLOAD_DAMAGED : error;
        }
      },
    };
  };
  return { type: RDB_TYPE_HASH, open };
}

/** Returns the decoded value. If slotmesh lacks the value's type, the error names the key and the type. */
function takeValue({ rdb }: Context, args: Args, reading: SteppedRestore): IncomingValue {
  try {
    return reading.take();
  } catch (error) {
    if (error !== PAYLOAD_DAMAGED) throw error;
    if (reading.unsupported !== undefined)
      throw new ReplyError(UNSUPPORTED_PAYLOAD_PREFIX + unsupportedText(args.view(1), reading.unsupported));
    const payload = args.view(3);
    const version = payloadVersion(payload);
    const type = rdb.typeOfByte(payload[0]!, version);
    const value = payload.subarray(1);
    const name = version === RDB_VERSION_TEMPLATES ? foreignTypeName(type, version) : undefined;
    if (name !== undefined)
      throw new ReplyError(UNSUPPORTED_PAYLOAD_PREFIX + unsupportedText(args.view(1), name));
    if (!isUnsupportedType(type, version) || isExtendedValue(rdb, type, value)) throw error;
    throw new ReplyError(UNSUPPORTED_PAYLOAD_PREFIX + describeUnsupported(args.view(1), type, value));
  }
}

/**
 * Returns the expiry time of the key that a RESTORE request will create (0 for none), or undefined if the
 * request is going to be rejected. Called before the payload is decoded incrementally: a TTL counts from the
 * arrival of the request, so that decoding time does not extend the key's life.
 */
export function expiryBeforeDecoding(args: Args, keys: Keys, nowMs: number): number | undefined {
  try {
    const options = readOptions(args);
    if (!options.replace && keys.has(args.at(1))) return undefined;
    return expiryOf(args, options.isAbsolute, nowMs);
  } catch (error) {
    if (!(error instanceof ReplyError)) throw error;
    return undefined;
  }
}

function readOptions(args: Args): Options {
  let replace = false;
  let isAbsolute = false;
  let idleSeconds: number | undefined;
  let frequency: number | undefined;
  for (let i = 4; i < args.count; i++) {
    const hasMore = i + 1 < args.count;
    if (args.is(i, "REPLACE")) {
      replace = true;
    } else if (args.is(i, "ABSTTL")) {
      isAbsolute = true;
    } else if (args.is(i, "IDLETIME") && hasMore && frequency === undefined) {
      const given = integerAt(args, ++i);
      if (given < 0n) throw INVALID_IDLE;
      idleSeconds = Number(given);
    } else if (args.is(i, "FREQ") && hasMore && idleSeconds === undefined) {
      const given = integerAt(args, ++i);
      if (given < 0n || given > MAX_FREQUENCY) throw INVALID_FREQUENCY;
      frequency = Number(given);
    } else {
      throw SYNTAX;
    }
  }
  return { replace, isAbsolute, idleSeconds, frequency };
}

/**
 * Returns the expiry time in Unix milliseconds, or 0 for none. As in Redis, a TTL that overflows 64 bits
 * wraps into the past.
 */
function expiryOf(args: Args, isAbsolute: boolean, nowMs: number): number {
  const ttl = integerAt(args, 2);
  if (ttl < 0n) throw INVALID_TTL;
  if (ttl === 0n) return 0;
  return Math.min(Number(isAbsolute ? ttl : BigInt.asIntN(64, ttl + BigInt(nowMs))), MAX_EXPIRY_MS);
}

export const restoreRow = {
  arity: -4,
  keys: [keyAt(1, "OW", "update")],
  categories: ["keyspace", "dangerous"],
  complexity:
    "O(1) to add the key, plus O(N*M) to decode N elements that average M bytes. A short string takes constant time. A sorted set must also order its members, which takes O(N*M*log(N)).",
  history: [
    ["3.0.0", "`REPLACE` overwrites an existing key."],
    ["5.0.0", "With `ABSTTL`, the expiry is a Unix time in milliseconds."],
    ["5.0.0", "`IDLETIME` and `FREQ` set the key's eviction statistics."],
  ],
  syntax:
    "key ttl:integer serialized-value [REPLACE ^3.0.0] [ABSTTL ^5.0.0] [IDLETIME seconds:integer ^5.0.0] " +
    "[FREQ frequency:integer ^5.0.0]",
  preparation: "payload",
  maxGrowth: (args) => (args.view(3)[0] === RDB_TYPE_MODULE ? documentGrowth() : 0),
  run: restore,
  shortcut: engine.restore,
} as const satisfies Partial<Command>;

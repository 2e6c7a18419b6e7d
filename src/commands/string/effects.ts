// The effects that string commands share. They are propagated as DEL and unconditional SET, which replicas of
// every Redis, Valkey and slotmesh version can apply.
import { EVENT_DEL } from "../../../assembly/abi.ts";
import type { SetOptions } from "../../engine/keys.ts";
import type { Bytes } from "../../engine/scratch.ts";
import type { Slice } from "../../resp/reply.ts";
import type { Context } from "../context.ts";
import { formatExpiry } from "../expiry.ts";

/** Deletes a key, with its event and propagation. Returns false if the key does not exist. */
export function deleteKey(ctx: Context, key: Slice): boolean {
  if (!ctx.keys.delete(key)) return false;
  ctx.notify(EVENT_DEL, key);
  ctx.propagate("DEL", key);
  return true;
}

/** Takes the place of a write whose expiry time has passed. */
export function expireAtOnce(ctx: Context, key: Slice): void {
  deleteKey(ctx, key);
  ctx.countAsExpired();
}

/** Propagates the equivalent of `keys.setString(key, value, options)`. */
export function propagateSet(ctx: Context, key: Slice, value: Bytes, options: SetOptions): void {
  if (!ctx.isLogged) return ctx.changed();
  const { expireAtMs = 0, keepTtl = false } = options;
  if (keepTtl) ctx.propagate("SET", key, value, "KEEPTTL");
  else if (expireAtMs === 0) ctx.propagate("SET", key, value);
  else ctx.propagate("SET", key, value, "PXAT", formatExpiry(expireAtMs));
}

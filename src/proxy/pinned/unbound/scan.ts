// Implements SCAN for an owner that does not bind connections. A node's cursor means nothing to another node, so the
// client's cursor also has a hash of the owner's address, and the iteration starts again on a new owner. On a bound
// connection, the owner uses the same format itself:
//
//   cursor = the owner's cursor * 2^16 + hash
import { bytesOf } from "../../../base/byte-text.ts";
import { cursorAt } from "../../../commands/generic/scan.ts";
import type { Args } from "../../../engine/args.ts";
import { digest } from "../../../io/hash.ts";
import { encodeRequest } from "../../../resp/encode.ts";
import { ReplyError } from "../../../resp/errors.ts";
import { wordsOf } from "../../routing/request-table.ts";
import { withCursor } from "../../upstream/scan-reply.ts";
import { type OwnerCommand, PLAIN_COMMANDS } from "../request.ts";
import type { PinnedSession } from "../session.ts";

const HASH_RANGE = 0x1_0000n;

export function planScan(session: PinnedSession, args: Args): OwnerCommand {
  let cursor: bigint;
  try {
    cursor = cursorAt(args, 1, session.client.pool.settings.compatVersion);
  } catch (error) {
    if (error instanceof ReplyError) return PLAIN_COMMANDS.read; // the owner replies with the error
    throw error;
  }
  const words = wordsOf(args);
  const adapt: OwnerCommand["adapt"] = (link) => {
    if (link.isBound) return {};
    const hash = BigInt(`0x${digest("sha1", bytesOf(session.owner.node.name))}`) % HASH_RANGE;
    words[1] = bytesOf(String(cursor % HASH_RANGE === hash ? cursor / HASH_RANGE : 0));
    return {
      request: encodeRequest(words),
      rewrite: (reply) => withCursor(reply, (next) => (next === 0n ? 0n : next * HASH_RANGE + hash)),
    };
  };
  return { access: "read", adapt };
}

// Under `appendfsync everysec` and `no`, a node keeps running after a failed write to its AOF. The reply barrier cannot
// keep replies until the disk recovers, so the reads that may reveal an unlogged change are refused before they run.
import { LOOKUP_PEEK, READ_ONLY, STATE_WRITE_KIND, WRITE_NONE } from "../../../assembly/abi.ts";
import type { Slice } from "../../resp/reply.ts";
import type { ClientConnection } from "../connections/client.ts";
import type { Parts } from "./parts.ts";
import { namesRevealedKeys } from "./reply-scope.ts";
import type { Router } from "./router.ts";

interface UnloggedReadsParts extends Parts<"generations" | "keys" | "memory" | "replyBarrier" | "table"> {
  readonly router: Router;
}

/** Returns true if the current request, or the transaction that it runs, may reveal a change that the AOF lacks. */
export function mayRevealUnlogged(parts: UnloggedReadsParts, id: number, client: ClientConnection): boolean {
  const { replyBarrier, router, table } = parts;
  if (!replyBarrier.aof.isFailing()) return false;
  let mayReveal = false;
  router.eachRequest(id, table.rows[id]!.fullName === "exec" ? client.transaction : undefined, (row) => {
    mayReveal ||= !namesRevealedKeys(table.rows[row]!) || router.usesLinkedKeys(row);
    if (!mayReveal) router.eachKey(row, (key) => (mayReveal ||= !isLogged(parts, key)));
  });
  return mayReveal;
}

function isLogged({ generations, keys, memory, replyBarrier }: UnloggedReadsParts, key: Slice): boolean {
  memory.setU32(STATE_WRITE_KIND, READ_ONLY);
  const generation = generations.revealedByLookup(() => keys.has(key, LOOKUP_PEEK));
  memory.setU32(STATE_WRITE_KIND, WRITE_NONE);
  return replyBarrier.aof.passes(generation);
}

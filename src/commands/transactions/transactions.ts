// Handlers for MULTI, DISCARD, WATCH and UNWATCH. The server's request dispatcher queues commands and
// executes EXEC, so the EXEC handler here only rejects an EXEC without MULTI.
import type { Args } from "../../engine/args.ts";
import {
  DISCARD_WITHOUT_MULTI,
  EXEC_WITHOUT_MULTI,
  NESTED_MULTI,
  WATCH_INSIDE_MULTI,
} from "../../resp/errors.ts";
import type { Reply } from "../../resp/reply.ts";
import type { Client } from "../client.ts";
import type { Context } from "../context.ts";

const isInMulti = (client: Client): boolean => client.queuedCount >= 0;

export function multi({ client, server }: Context, _args: Args, reply: Reply): void {
  if (isInMulti(client)) throw NESTED_MULTI;
  server.transactions.begin(client);
  reply.ok();
}

export function discard({ client, server }: Context, _args: Args, reply: Reply): void {
  if (!isInMulti(client)) throw DISCARD_WITHOUT_MULTI;
  server.transactions.discard(client);
  reply.ok();
}

export function execWithoutMulti(): void {
  throw EXEC_WITHOUT_MULTI;
}

export function watch({ client, server }: Context, args: Args, reply: Reply): void {
  if (isInMulti(client)) throw WATCH_INSIDE_MULTI;
  for (let i = 1; i < args.count; i++) server.transactions.watch(client, args, i);
  reply.ok();
}

export function unwatch({ client, server }: Context, _args: Args, reply: Reply): void {
  server.transactions.unwatch(client);
  reply.ok();
}

// The proxy pipelines its clients' requests on bound connections. Two rules keep that invisible to the clients:
// - A message does not overtake a rejected write, which the proxy will repeat.
// - A slow script does not hold up the other clients of a shared connection.
import { bytesOf } from "../../../base/byte-text.ts";
import type { Client } from "../../../commands/client.ts";
import type { Pipelines } from "../../../commands/context.ts";
import type { CommandTable } from "../../../commands/table.ts";
import { BUSY_PUSH, MESSAGE_OUT_OF_ORDER } from "../../../resp/bound-connection.ts";
import { ReplyError, SYNTAX } from "../../../resp/errors.ts";
import { type ClientConnection, connectionOf } from "../../connections/client.ts";
import type { Parts } from "../../execution/parts.ts";
import type { Router } from "../../execution/router.ts";
import { bulk, type NodePubSub } from "../../pubsub/pubsub.ts";

export const NOT_BOUND = new ReplyError("ERR the connection is not bound");

interface PipelineParts extends Parts<"conditions"> {
  readonly pubsub: NodePubSub;
  readonly router: Router;
  readonly table: CommandTable;
}

export class BoundPipelines implements Pipelines {
  readonly #shared = new WeakSet<Client>();
  /** The connections whose next message follows a write. The value is true if the proxy repeats a NOREPLICAS. */
  readonly #ordered = new WeakMap<Client, boolean>();

  /** FLUSHDB stands for any write, because routing it reads no argument. */
  #writeId: number | undefined;

  constructor(private readonly parts: PipelineParts) {}

  declare(client: Client, kind: string): void {
    if (client.boundDatabase === 0) throw NOT_BOUND;
    if (kind === "shared") this.#shared.add(client);
    else if (kind !== "own") throw SYNTAX;
  }

  orderNextMessage(client: Client, condition: string): void {
    if (client.boundDatabase === 0) throw NOT_BOUND;
    if (condition !== "keys" && condition !== "replicas") throw SYNTAX;
    this.#ordered.set(client, condition === "replicas");
  }

  checkMessage(client: Client): void {
    const needsReplicas = this.#ordered.get(client);
    if (needsReplicas === undefined || client.cannotBlock) return;
    this.#ordered.delete(client);
    const { conditions, router, table } = this.parts;
    const lacksReplicas = conditions.hasTooFewReplicas || conditions.areKeysUnavailable.value;
    const refusal = router.route((this.#writeId ??= table.idOf("flushdb")), 1, connectionOf(client));
    if (refusal !== undefined || conditions.isLoading || (needsReplicas && lacksReplicas))
      throw MESSAGE_OUT_OF_ORDER;
  }

  /** Promises the proxy that no later request on a shared connection will run. The script still gets its reply. */
  onScriptSuspended(client: ClientConnection, busy: ReplyError): void {
    if (client.boundDatabase === 0 || !this.#shared.has(client)) return;
    client.movedError = busy;
    this.parts.pubsub.push(client, bytesOf(`>2\r\n${bulk(BUSY_PUSH)}${bulk(busy.message)}`));
  }
}

// Passes messages between the proxies that serve a pinned database, so that each can list, close and unblock the
// clients of the others. A proxy keeps one bound connection to the owner for that. The node stores nothing about the
// proxies' clients. resp/bound-connection.ts lists the messages.
import { bytesOf } from "../../../base/byte-text.ts";
import type { Client } from "../../../commands/client.ts";
import { steadyMs } from "../../../io/clock.ts";
import { RELAY_NOT_READY, RELAY_PUSH, RELAY_SILENCE_MS } from "../../../resp/bound-connection.ts";
import { SYNTAX } from "../../../resp/errors.ts";
import { type ClientConnection, connectionOf } from "../../connections/client.ts";
import { bulk, type NodePubSub } from "../../pubsub/pubsub.ts";

/** The proxies get this long to notice a new owner and to join it. */
const JOINING_MS = 3000;
const QUESTION = /^ask \d+ (list|kill|unblock)\b/;
const ANSWER = /^answer \d+ (\d+) /;

interface Group {
  readonly readyAtMs: number;
  /** Each member has the time of the first question since its last message, or Infinity. */
  readonly members: Map<ClientConnection, number>;
}

export class ProxyRelay {
  /** By owned database. */
  readonly #groups = new Map<number, Group>();

  /** @param authorize throws a ReplyError unless the connection's user may run that subcommand of CLIENT */
  constructor(
    private readonly pubsub: NodePubSub,
    private readonly authorize: (client: ClientConnection, subcommand: string) => void,
  ) {}

  /** @param isFirstOwner true in a new cluster, where no proxy can have joined another node or process */
  onOwned(database: number, isFirstOwner: boolean): void {
    const readyAtMs = steadyMs() + (isFirstOwner ? 0 : JOINING_MS);
    this.#groups.set(database, { readyAtMs, members: new Map() });
  }

  onLost(database: number): void {
    const members = [...(this.#groups.get(database)?.members.keys() ?? [])];
    this.#groups.delete(database);
    for (const member of members) member.end();
  }

  leave(client: Client): void {
    this.#groups.get(client.boundDatabase)?.members.delete(connectionOf(client));
  }

  /** Returns the number of proxies that have received the message. This node must own the client's database. */
  send(client: ClientConnection, message: string): number {
    const group = this.#groups.get(client.boundDatabase);
    if (group === undefined) throw RELAY_NOT_READY;
    group.members.set(client, Infinity);
    if (message === "join") return 0;
    const [, subcommand] = QUESTION.exec(message) ?? [];
    const [, askerId] = ANSWER.exec(message) ?? [];
    if (subcommand === undefined && askerId === undefined) throw SYNTAX;
    const nowMs = steadyMs();
    if (subcommand !== undefined && nowMs < group.readyAtMs) throw RELAY_NOT_READY;
    if (subcommand !== undefined && group.members.size > 1) this.authorize(client, subcommand);
    const recipients =
      askerId === undefined
        ? chooseRespondents(group, client, nowMs)
        : [...group.members.keys()].filter(({ id }) => id === Number(askerId));
    const push = bytesOf(`>3\r\n${bulk(RELAY_PUSH)}${bulk(String(client.id))}${bulk(message)}`);
    for (const recipient of recipients) this.pubsub.push(recipient, push);
    return recipients.length;
  }
}

/**
 * Records a question to the other members, and returns those that have not ignored an earlier one. Missing heartbeats
 * prove nothing: after a stall of this node, they are still unread.
 */
function chooseRespondents({ members }: Group, asker: ClientConnection, nowMs: number): ClientConnection[] {
  const respondents: ClientConnection[] = [];
  for (const [member, askedAtMs] of members) {
    if (member === asker || nowMs - askedAtMs >= RELAY_SILENCE_MS) continue;
    members.set(member, Math.min(askedAtMs, nowMs));
    respondents.push(member);
  }
  return respondents;
}

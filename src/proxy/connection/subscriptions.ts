// The channels and patterns to which a client has subscribed.
import { invariant } from "../../base/invariant.ts";
import type { Args } from "../../engine/args.ts";
import { noSubscriptions, TOPIC_KINDS, type TopicKind, VERBS } from "../upstream/pubsub/subscriber-link.ts";
import type { Session } from "./session.ts";

export const SUBSCRIPTION_COMMANDS: ReadonlySet<string> = new Set(TOPIC_KINDS.flatMap((kind) => VERBS[kind]));

/** Returns the arguments after the command's name, as byte strings. */
export const topicsOf = (args: Args): string[] =>
  Array.from({ length: args.count - 1 }, (_, i) => args.latin1(i + 1));

export class SubscribedTopics {
  readonly names = noSubscriptions();
  count = 0;
  /** Total length of the names. */
  sizeBytes = 0;
  /** The session that has all the subscriptions, also after SELECT. Undefined without subscriptions. */
  session: Session | undefined;

  /** Returns false if the client already has the subscription. */
  add(session: Session, kind: TopicKind, name: string): boolean {
    invariant(session === (this.session ??= session), "one session has all subscriptions");
    if (this.names[kind].has(name)) return false;
    this.names[kind].add(name);
    this.count++;
    this.sizeBytes += name.length;
    return true;
  }

  /** Returns false if the client does not have the subscription. */
  delete(kind: TopicKind, name: string): boolean {
    if (!this.names[kind].delete(name)) return false;
    if (--this.count === 0) this.session = undefined;
    this.sizeBytes -= name.length;
    return true;
  }
}

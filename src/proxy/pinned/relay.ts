// The link through which a proxy and the other proxies of a pinned database ask each other about their clients. The
// database's owner passes the messages on (server/cluster/bound/relay.ts).
import { bytesOf } from "../../base/byte-text.ts";
import { monotonicMs, pause, waitAtMost } from "../../io/clock.ts";
import { contained } from "../../io/fault-domain.ts";
import {
  RELAY_ATTRIBUTE,
  RELAY_NOT_READY,
  RELAY_PUSH,
  RELAY_SILENCE_MS,
} from "../../resp/bound-connection.ts";
import { encodeRequest } from "../../resp/encode.ts";
import { ReplyError } from "../../resp/errors.ts";
import type { SessionPool } from "../sharded/router.ts";
import { ShardError } from "../upstream/destination.ts";
import type { PushListener, ShardLink } from "../upstream/link.ts";
import { isPinnedIn } from "../upstream/merged/master-infos.ts";
import { bulksOf, errorText, isError, ReplyCollector } from "../upstream/reply-collector.ts";
import type { ProxyShard } from "../upstream/shard.ts";
import { PinnedDatabase, type StatefulSession } from "./database.ts";
import { isRejection, refusalIn } from "./rejections.ts";

const PUSH = ">".charCodeAt(0);
const HEARTBEAT_MS = 2000;
/** The first requests in a database wait this long for the link, so that the other proxies can list their client. */
const FIRST_JOIN_MS = 500;
const RETRY_MS = 50;

/** Returns this proxy's answer to the question of another. */
export type Responder = (question: string) => Promise<string>;

export class Relay implements PushListener, StatefulSession {
  readonly isInTransit = false;
  /** Defined until the first attempt to join has ended. */
  joining: Promise<void> | undefined;
  isStopped = false;
  #database: PinnedDatabase;
  #joined: { readonly node: ProxyShard; readonly link: ShardLink; atMs: number } | undefined;
  #questionCount = 0;
  /** By the number of the question. `end` stops the wait for further answers. */
  readonly #questions = new Map<number, { take(answer: string): void; end(): void }>();

  constructor(
    private readonly pool: SessionPool,
    private readonly index: number,
    private readonly respond: Responder,
  ) {
    this.#database = PinnedDatabase.of(pool.set, index);
    this.#database.addStateful(this);
    this.joining = waitAtMost(FIRST_JOIN_MS, this.#send("join")).then(() => (this.joining = undefined));
  }

  check(): void {
    const database = PinnedDatabase.of(this.pool.set, this.index);
    this.isStopped = !isPinnedIn(database.set, this.index) || database.listedOwner.isClosed;
    if (this.isStopped || database !== this.#database) this.#database.removeStateful(this);
    if (this.isStopped) return this.#leave();
    (this.#database = database).addStateful(this);
    const joined = this.#joined;
    const isCurrent = joined?.node === this.#database.listedOwner;
    // A heartbeat also detects a machine that has rebooted, so it does not wait for the previous reply.
    if (!isCurrent || (joined.link.isOpen && monotonicMs() - joined.atMs >= HEARTBEAT_MS))
      void this.#send("join");
  }

  #leave(): void {
    const joined = this.#joined;
    this.#joined = undefined;
    joined?.node.closeDedicatedLink(joined.link);
    for (const question of this.#questions.values()) question.end();
  }

  /** Resolves to the number of recipients, or to the cause of a failure. Any message joins the relay. */
  #send(message: string): Promise<number | ReplyError> {
    const { cluster, listedOwner: node } = this.#database;
    if (this.#joined?.node !== node) this.#leave();
    const joined = (this.#joined ??= { node, link: this.#open(node), atMs: 0 });
    joined.atMs = monotonicMs();
    return new Promise((resolve) => {
      const receiver = new ReplyCollector((reply, failure) => {
        if (!isError(reply)) return resolve(Number(errorText(reply)));
        const error = failure ?? new ReplyError(errorText(reply));
        if (this.#joined === joined && (failure !== undefined || error.message.startsWith("MOVED "))) {
          this.#leave();
          cluster.refreshTopology(failure === undefined ? node : undefined);
        }
        resolve(error);
      });
      joined.link.send(receiver, encodeRequest(["CLIENT", "SETINFO", RELAY_ATTRIBUTE, bytesOf(message)]));
    });
  }

  #open(node: ProxyShard): ShardLink {
    const link = node.openDedicatedLink({ protocol: 2, database: this.index, isPinned: true });
    link.pushes = this;
    link.onDisconnected = () => {
      if (this.#joined?.link === link) this.#leave();
    };
    return link;
  }

  /**
   * Resolves to the answers of the other proxies. A proxy that stays silent counts as disconnected. Rejects with a
   * ReplyError.
   * @param isAbandoned returns true to stop waiting for an owner
   */
  async ask(question: string, isAbandoned: () => boolean): Promise<readonly string[]> {
    for (;;) {
      if (this.isStopped || this.#database.listedOwner.isClosed) return [];
      const outcome = await this.#askOnce(question);
      if (!(outcome instanceof ReplyError)) return outcome;
      if (isAbandoned() || !this.#mayPass(outcome)) throw outcome;
      await pause(RETRY_MS);
    }
  }

  #mayPass(error: ReplyError): boolean {
    if (refusalIn(error) !== undefined) return false;
    const { message } = error;
    if (error instanceof ShardError || message.startsWith("MOVED ")) return true;
    return message === RELAY_NOT_READY.message || isRejection(message);
  }

  async #askOnce(question: string): Promise<readonly string[] | ReplyError> {
    const number = ++this.#questionCount;
    const answers: string[] = [];
    let expectedCount = Infinity;
    const sent = this.#send(`ask ${number} ${question}`);
    const link = this.#joined?.link;
    const answered = new Promise<void>((end) => {
      const take = (answer: string): void => void (answers.push(answer) >= expectedCount && end());
      this.#questions.set(number, { take, end });
    });
    const outcome = await sent;
    if (typeof outcome === "number") expectedCount = outcome;
    if (typeof outcome === "number" && answers.length < outcome) await waitAtMost(RELAY_SILENCE_MS, answered);
    this.#questions.delete(number);
    if (typeof outcome !== "number") return outcome;
    return answers.length >= outcome || link?.isOpen === true ? answers : RELAY_NOT_READY;
  }

  mayBePush(type: number): boolean {
    return type === PUSH;
  }

  takePush(frame: Uint8Array): boolean {
    const [word, sender, message = ""] = bulksOf(frame);
    const [head = "", number] = /^(?:ask|answer(?= \d+ \d+ )) (\d+) /.exec(message) ?? [];
    if (word !== RELAY_PUSH || number === undefined) return true;
    const body = message.slice(head.length);
    if (head.startsWith("answer"))
      this.#questions.get(Number(number))?.take(body.slice(body.indexOf(" ") + 1));
    else
      void this.respond(body).then(
        contained((answer) => {
          if (this.#joined !== undefined) void this.#send(`answer ${number} ${sender} ${answer}`);
        }),
      );
    return true;
  }
}

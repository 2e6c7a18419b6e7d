// A single server replies BUSY to its other clients while a script is slow. On a shared link, their requests would
// wait behind the script instead. The owner therefore announces a slow script with a push, and runs no later request of
// that connection.
import { BUSY_PUSH } from "../../resp/bound-connection.ts";
import { ReplyError } from "../../resp/errors.ts";
import type { PushListener, ShardLink } from "../upstream/link.ts";
import { bulksOf, type ReplyReceiver } from "../upstream/reply-collector.ts";
import { PinnedRequest } from "./request.ts";

const PUSH = ">".charCodeAt(0);

export class SlowScripts implements PushListener {
  /** The owner's BUSY error. Defined from the push until the end of the script's reply. */
  busy: ReplyError | undefined;
  readonly #onEnd: (() => void)[] = [];

  private constructor(private readonly link: ShardLink) {}

  /** @param link a shared link */
  static on(link: ShardLink): SlowScripts {
    return link.pushes instanceof SlowScripts ? link.pushes : (link.pushes = new SlowScripts(link));
  }

  /** Runs `run` now, or when the reply of the slow script has arrived. */
  whenIdle(run: () => void): void {
    if (this.busy === undefined) run();
    else this.#onEnd.push(run);
  }

  mayBePush(type: number): boolean {
    return type === PUSH;
  }

  takePush(frame: Uint8Array): boolean {
    const [word, text = ""] = bulksOf(frame);
    if (word !== BUSY_PUSH || this.link.pendingCount === 0) return false;
    const busy = (this.busy = new ReplyError(text));
    const [script, ...later] = this.link.takeReceivers();
    const ofCaller = new Set(later.filter((receiver) => haveSameClient(receiver, script!)));
    const reject = (receiver: ReplyReceiver): void =>
      receiver instanceof PinnedRequest ? receiver.listener.onRejected(receiver, text) : receiver.fail(busy);
    this.link.expectReply({
      take: (bytes, from, to, isLast) => {
        if (isLast) this.#reconnect();
        script!.take(bytes, from, to, isLast);
        // The rest of the caller's own pipeline runs after the script.
        if (isLast) ofCaller.forEach(reject);
        if (isLast) this.#notifyEnd();
      },
      fail: (error) => {
        this.busy = undefined;
        script!.fail(error);
        this.#notifyEnd();
      },
    });
    for (const receiver of later) if (!ofCaller.has(receiver)) reject(receiver);
    return true;
  }

  #notifyEnd(): void {
    for (const run of this.#onEnd.splice(0)) run();
  }

  #reconnect(): void {
    this.busy = undefined;
    this.link.close();
  }
}

const haveSameClient = (a: ReplyReceiver, b: ReplyReceiver): boolean =>
  a instanceof PinnedRequest && b instanceof PinnedRequest && a.listener === b.listener;

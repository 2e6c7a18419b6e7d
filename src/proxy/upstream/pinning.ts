// Finds out whether a cluster has pinned databases. A successful SELECT does not show that: a solo node and Valkey
// also have several databases.
import { byteText } from "../../base/byte-text.ts";
import { PINNED_DATABASES_FIELD, PINNED_SLOTS } from "../../engine/pinned-slots.ts";
import { SharedQuery } from "../../io/shared-query.ts";
import { encodeRequest } from "../../resp/encode.ts";
import { DEFAULT_PROFILE } from "./profile.ts";
import { outcomeWithin, ReplyCollector } from "./reply-collector.ts";
import type { ProxyShard } from "./shard.ts";

const INFO_CLUSTER = encodeRequest(["INFO", "cluster"]);
const FIELD = new RegExp(`^${PINNED_DATABASES_FIELD}:(\\d+)`, "m");
const TIMEOUT_MS = 2000;
/** The failures that say nothing about a node's configuration. */
const UNAVAILABLE = /^-(BUSY|LOADING|CLUSTERDOWN) /;

const highestIn = (reply: Uint8Array): number =>
  Math.min(Number(FIELD.exec(byteText(reply))?.[1] ?? 0), PINNED_SLOTS.length);

export class Pinning {
  /** The highest pinned database, or 0 if none is known. */
  highest = 0;
  /** True once clients may have selected a pinned database. They stay in it while the directive is off. */
  wasOn = false;
  readonly #check = new SharedQuery(async () => {
    const highest = await this.#ask();
    if (highest !== undefined) this.#update(highest);
    return highest !== undefined;
  });

  constructor(
    private readonly masters: () => readonly ProxyShard[],
    private readonly changed: () => void,
  ) {}

  /** Asks one node. Its reply precedes the replies to later requests on the default link. */
  learnFrom(node: ProxyShard): void {
    const receiver = new ReplyCollector((reply) => this.#update(this.highest || highestIn(reply)));
    if (this.highest === 0) node.link(DEFAULT_PROFILE, 0).send(receiver, INFO_CLUSTER);
  }

  /** Asks the masters until one has pinned databases. Resolves to false if none has replied. */
  check(): Promise<boolean> {
    return this.#check.run();
  }

  /** Called at a reload. The earlier answer stays if no master replies. */
  async continueFrom({ highest, wasOn }: Pinning): Promise<void> {
    this.wasOn ||= wasOn;
    if (highest > 0 && !(await this.check())) this.#update(highest);
  }

  #ask(): Promise<number | undefined> {
    return new Promise((resolve) => {
      const haveReplied = this.masters().map(async (node) => {
        const reply = await outcomeWithin(TIMEOUT_MS, node.link(DEFAULT_PROFILE, 0), INFO_CLUSTER);
        if (!(reply instanceof Uint8Array) || UNAVAILABLE.test(byteText(reply))) return false;
        if (highestIn(reply) > 0) resolve(highestIn(reply));
        return true;
      });
      void Promise.all(haveReplied).then((all) => resolve(all.includes(true) ? 0 : undefined));
    });
  }

  #update(highest: number): void {
    if (highest === this.highest) return;
    this.highest = highest;
    this.wasOn = true;
    this.changed();
  }
}

// A client that keeps searching simulated hosts, and verifies that the searches are answered and complete.
import { isError } from "../connection.ts";
import { HostsClient } from "./client.ts";
import type { SimHosts } from "./hosts.ts";

const DOCUMENTS = 30;
const INTERVAL_MS = 200;
/** Longer than the pause of a planned failover, and shorter than a slow index build. */
export const MAX_SEARCH_GAP_MS = 3000;

export class Searches {
  answered = 0;
  /** The first violation. */
  problem: string | undefined;
  readonly #client: HostsClient;
  #answeredAtMs: number;
  #outages = 0;
  #isStopped = false;

  private constructor(private readonly group: SimHosts) {
    this.#client = new HostsClient(group);
    this.#answeredAtMs = group.sim.nowMs;
  }

  /** Creates an index with documents in every shard, and starts searching. */
  static async start(group: SimHosts): Promise<Searches> {
    const searches = new Searches(group);
    const client = searches.#client;
    const create = "FT.CREATE i PREFIX 1 doc: SCHEMA n NUMERIC".split(" ");
    const replies = [await client.callHost(group.hosts[0]!, ...create)];
    for (let n = 0; n < DOCUMENTS; n++) replies.push(await client.call("HSET", `doc:${n}`, "n", n));
    if (replies.some(isError)) throw new Error(`cannot create the index: ${replies.find(isError)}`);
    void group.sim.spawn(searches.#run());
    return searches;
  }

  async #run(): Promise<void> {
    const { sim, hosts } = this.group;
    while (!this.#isStopped) {
      const host = sim.random.pick(hosts.filter(({ isRunning }) => isRunning));
      const reply = await this.#client.callHost(host, "FT.SEARCH", "i", "*", "LIMIT", 0, 0);
      if (Array.isArray(reply)) {
        this.answered++;
        if (reply[0] !== DOCUMENTS) this.#report(`a search finds ${reply[0]} of ${DOCUMENTS} documents`);
      }
      if (Array.isArray(reply) || this.#outages > 0) this.#answeredAtMs = sim.nowMs;
      else if (sim.nowMs - this.#answeredAtMs > MAX_SEARCH_GAP_MS)
        this.#report(`no search is answered for ${MAX_SEARCH_GAP_MS} ms; the last reply is ${reply}`);
      await sim.sleep(INTERVAL_MS);
    }
  }

  #report(problem: string): void {
    if (this.problem === undefined) this.group.sim.note(`* ${(this.problem = problem)}`);
  }

  /** Lets searches fail while `work` runs. Their results must still be complete. */
  async duringOutage(work: Promise<unknown>): Promise<void> {
    this.#outages++;
    await work;
    this.#outages--;
  }

  /** Stops searching. Throws if there was a violation. */
  verify(): void {
    this.#isStopped = true;
    if (this.problem !== undefined) throw new Error(this.problem);
  }
}

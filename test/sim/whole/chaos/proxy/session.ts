// A client connection that records its operations and subscriptions in the history and in the transcript.
import type { Argument, Plain } from "../../../../support/resp.ts";
import { nameOf, type Simulation } from "../../../io/simulation.ts";
import { isError, NO_REPLY } from "../../connection.ts";
import { ProxyConnection } from "../../proxy.ts";
import { SERVER_REJECTION } from "./checker.ts";
import type { Operation, ProxyHistory, Subscription } from "./history.ts";

const CLIENT_TIMEOUT_MS = 3000;
const CLOSE_POLL_INTERVAL_MS = 25;

/** An operation to send. The last number in its last reply becomes the result. */
export interface Plan extends Pick<Operation, "appends" | "publishes" | "round" | "queue" | "watchedLength"> {
  readonly requestsOf: (id: number) => Argument[][];
}

export const plainRequest = (...request: Argument[]): Plan => ({ requestsOf: () => [request] });

export class Session {
  readonly number: number;
  readonly #connection: ProxyConnection;
  #isClosedByClient = false;
  #subscription: Subscription | undefined;

  constructor(
    private readonly sim: Simulation,
    private readonly history: ProxyHistory,
    private readonly nextId: () => number,
    host: string,
  ) {
    this.number = nextId();
    this.#connection = new ProxyConnection(sim, host);
    this.#connection.onPush = (push) => this.#onMessage(push);
    this.#note(`connects to ${nameOf(host)}`);
    void sim.spawn(this.#recordClose());
  }

  get isOpen(): boolean {
    return !this.#connection.isClosed;
  }

  #note(text: string): void {
    this.sim.note(`c${this.number} ${text}`);
  }

  async #recordClose(): Promise<void> {
    await this.sim.poll(() => !this.isOpen, Infinity, CLOSE_POLL_INTERVAL_MS);
    const atMs = this.sim.nowMs;
    if (this.#subscription?.toMs === Infinity) this.#subscription.toMs = atMs - CLOSE_POLL_INTERVAL_MS;
    if (this.#isClosedByClient) return;
    this.#note("was closed");
    this.history.closes.push({ connection: this.number, atMs });
  }

  #onMessage(push: Plain): void {
    if (this.#subscription === undefined || !Array.isArray(push))
      return this.sim.fail(new Error(`c${this.number} got the unrequested reply ${push}`));
    this.#note(`gets message #${push.at(-1)}`);
    this.#subscription.messages.push({ id: Number(push.at(-1)), atMs: this.sim.nowMs });
  }

  /** Sends the operations in one write. Closes the connection if the replies take too long. */
  async send(...plans: readonly Plan[]): Promise<Operation[]> {
    if (!this.isOpen) return [];
    const sent = plans.map((plan) => this.#begin(plan));
    const timeout = this.sim.driver.startTimeout(() => this.close(), CLIENT_TIMEOUT_MS);
    const replies = await this.#connection.pipeline(sent.flatMap(({ requests }) => requests));
    timeout.cancel();
    for (const { operation, requests } of sent) this.#end(operation, replies.splice(0, requests.length));
    return sent.map(({ operation }) => operation);
  }

  async succeeds(plan: Plan): Promise<boolean> {
    return (await this.send(plan))[0]?.outcome === "acknowledged";
  }

  async sendAndClose(...plans: readonly Plan[]): Promise<void> {
    const sent = this.send(...plans);
    this.close();
    for (const operation of await sent) operation.isAbandoned = true;
  }

  #begin({ requestsOf, ...effects }: Plan): { operation: Operation; requests: Argument[][] } {
    const id = this.nextId();
    const requests = requestsOf(id);
    const name = requests.map(([command]) => command).join(" ");
    const times = { fromMs: this.sim.nowMs, toMs: Infinity };
    const operation: Operation = {
      id,
      connection: this.number,
      name,
      outcome: "unknown",
      ...times,
      ...effects,
    };
    this.history.operations.push(operation);
    this.#note(`sends #${id} ${name}`);
    return { operation, requests };
  }

  #end(operation: Operation, replies: readonly Plain[]): void {
    const last = replies.at(-1)!;
    const values = replies.flat();
    const error = values.filter(isError).find((value) => value !== NO_REPLY);
    this.#note(
      `gets reply #${operation.id} ${operation.name === "HELLO" ? (error ?? "") : JSON.stringify(last)}`,
    );
    operation.toMs = this.sim.nowMs;
    if (error !== undefined) operation.error = error;
    const isAborted = last === null && operation.watchedLength !== undefined;
    if (isAborted || (isError(last) && SERVER_REJECTION.test(last))) operation.outcome = "rejected";
    else if (!values.some(isError)) {
      operation.outcome = "acknowledged";
      if (last !== null) operation.result = Number(values.at(-1));
    }
  }

  /** Subscribes, runs `work`, and unsubscribes. Closes the connection if a step fails. */
  async whileSubscribed(channel: string, work: () => Promise<unknown>): Promise<void> {
    const { sim } = this;
    const prefix = sim.random.pick(["", "", "P"]);
    // Messages can arrive in the same chunk as the confirmation.
    const subscription = {
      connection: this.number,
      fromMs: Infinity,
      toMs: Infinity,
      messages: [],
      isUnsubscribed: false,
    };
    this.#subscription = subscription;
    if (!(await this.succeeds(plainRequest(`${prefix}SUBSCRIBE`, channel)))) return this.close();
    subscription.fromMs = sim.nowMs;
    this.history.subscriptions.push(subscription);
    await work();
    subscription.toMs = Math.min(subscription.toMs, sim.nowMs);
    subscription.isUnsubscribed = await this.succeeds(plainRequest(`${prefix}UNSUBSCRIBE`, channel));
    this.#subscription = undefined;
    if (!subscription.isUnsubscribed) this.close();
  }

  close(): void {
    if (!this.isOpen) return;
    this.#isClosedByClient = true;
    this.#note("closes");
    this.#connection.close();
  }
}

// A client of the dashboard's HTTP server that does what the page does, without a browser.
import type { NodeState, Snapshot, TimelineEntry } from "../../src/dashboard/polling/model.ts";
import type { ActionRequest, ActionState, Api, ApiError, Events } from "../../src/dashboard/protocol.ts";
import type { Scope } from "./cleanup.ts";
import { eventually } from "./eventually.ts";
import { type Runtime, slotmesh, TESTED_RUNTIME } from "./install/runtimes.ts";
import { type Child, spawn, type SpawnOptions } from "./process.ts";
import { tempDir } from "./temp.ts";

const TIMEOUT_MS = 70_000;
const URL_LINE = /^dashboard: (\S+)\n/m;

/** Runs a slotmesh command that serves the dashboard. */
export async function spawnDashboard(
  scope: Scope,
  args: readonly (string | number)[],
  { env, runtime = TESTED_RUNTIME }: Pick<SpawnOptions, "env"> & { runtime?: Runtime } = {},
): Promise<{ child: Child; url: string }> {
  const child = spawn(scope, [...slotmesh(runtime), ...args.map(String)], {
    env: { TMPDIR: tempDir(scope), ...env },
  });
  await child.waitForOutput(URL_LINE, TIMEOUT_MS);
  return { child, url: URL_LINE.exec(child.output)![1]! };
}

export class DashboardClient {
  /** The latest event of each name. */
  readonly events: Partial<Events> = {};
  /** Everything that the server has sent. */
  received = "";
  readonly #closing = new AbortController();

  private constructor(readonly url: string) {}

  /** Opens the event stream and waits for the first update. */
  static async open(scope: Scope, url: string): Promise<DashboardClient> {
    const client = new DashboardClient(url);
    scope.defer(() => client.close());
    const response = await fetch(`${url}events`, { signal: client.#closing.signal });
    if (!response.ok) throw new Error(await response.text());
    client.#read(response).catch(() => {}); // either side may close the stream
    await eventually(() => client.events.timeline, TIMEOUT_MS);
    return client;
  }

  get snapshot(): Snapshot {
    return this.events.update!.snapshot;
  }

  node(port: number): NodeState {
    return this.snapshot.nodes.find((node) => node.port === port)!;
  }

  until<T>(condition: (snapshot: Snapshot) => T): Promise<Exclude<T, false | undefined>> {
    return eventually(() => condition(this.snapshot), TIMEOUT_MS, String(condition));
  }

  untilOk(nodeCount: number): Promise<true> {
    return this.until(({ state, nodes }) => state === "ok" && nodes.length === nodeCount);
  }

  untilEntry(title: string, lastStep?: string): Promise<TimelineEntry> {
    const matches = (entry: TimelineEntry): boolean =>
      entry.title === title && (lastStep === undefined || entry.steps.at(-1)!.kind === lastStep);
    return this.until(() => this.events.timeline!.find(matches)).catch(() => {
      throw new Error(`no entry "${title}" in ${JSON.stringify(this.events.timeline)}`);
    });
  }

  /** Rejects with the status and the error text. */
  async call<Name extends keyof Api>(
    name: Name,
    request: Parameters<Api[Name]>[0],
    signal: AbortSignal | null = null,
  ): Promise<ReturnType<Api[Name]>> {
    const headers = { "content-type": "application/json" };
    const response = await fetch(`${this.url}api/${name}`, {
      method: "POST",
      headers,
      body: JSON.stringify(request),
      signal,
    });
    const text = await response.text();
    this.received += text;
    if (!response.ok) throw new Error(`${response.status} ${(JSON.parse(text) as ApiError).error}`);
    return JSON.parse(text);
  }

  async plan(request: ActionRequest): Promise<ActionState> {
    return this.#untilPast((await this.call("plan", request)).id, "planning");
  }

  async answer({ id }: ActionState, isConfirmed = true): Promise<ActionState> {
    await this.call("answer", { id, isConfirmed });
    return this.#untilPast(id, "confirming", "running");
  }

  close(): void {
    this.#closing.abort();
  }

  #untilPast(id: number, ...phases: readonly string[]): Promise<ActionState> {
    return this.until(() => {
      const { action } = this.events;
      return action?.id === id && !phases.includes(action.phase.kind) && action;
    });
  }

  async #read(response: Response): Promise<void> {
    let rest = "";
    for await (const text of response.body!.pipeThrough(new TextDecoderStream())) {
      this.received += text;
      const messages = (rest + text).split("\n\n");
      rest = messages.pop()!;
      for (const message of messages) {
        const [, name, data] = /^event: (\w+)\ndata: (.*)$/s.exec(message)!;
        Object.assign(this.events, { [name!]: JSON.parse(data!) });
      }
    }
  }
}

// Sends live updates to the open pages, as server-sent events.
import type { ServerResponse } from "node:http";
import { HttpError } from "../http/http-error.ts";
import type { ActionRunner } from "./actions/runner.ts";
import type { Monitor, Update } from "./polling/monitor.ts";
import type { Events, Permissions } from "./protocol.ts";

export const MAX_STREAMS = 16;
/** A page that falls this far behind is disconnected. It receives the current state when it reconnects. */
const MAX_UNSENT_BYTES = 4 * 1024 * 1024;

export class EventStreams {
  readonly #open = new Set<ServerResponse>();

  constructor(
    private readonly monitor: Monitor,
    private readonly actions: ActionRunner,
    private readonly permissions: Permissions,
  ) {}

  /** Resolves when the stream has closed. */
  async serve(response: ServerResponse): Promise<void> {
    if (this.#open.size >= MAX_STREAMS)
      throw new HttpError(429, `the dashboard is already open in ${MAX_STREAMS} pages: close one of them`);
    this.#open.add(response);
    const closed = new Promise((resolve) => response.once("close", resolve));
    response.writeHead(200, { "content-type": "text/event-stream" });
    send(response, "permissions", this.permissions);

    let sentTimeline: Update["timeline"] | undefined;
    const sendUpdate = ({ snapshot, point, timeline }: Update): void => {
      send(response, "update", { snapshot, point });
      if (timeline !== sentTimeline) send(response, "timeline", timeline);
      sentTimeline = timeline;
    };
    const first = await this.monitor.latest();
    send(
      response,
      "history",
      this.monitor.history.filter(({ atMs }) => atMs < first.point.atMs),
    );
    send(response, "action", this.actions.state ?? null);
    sendUpdate(first);
    const subscriptions = [
      this.monitor.subscribe(sendUpdate),
      this.actions.subscribe((state) => send(response, "action", state)),
    ];
    await closed;
    for (const unsubscribe of subscriptions) unsubscribe();
    this.#open.delete(response);
  }
}

function send<Name extends keyof Events>(response: ServerResponse, name: Name, data: Events[Name]): void {
  if (response.writableLength > MAX_UNSENT_BYTES) response.destroy();
  if (!response.destroyed) response.write(`event: ${name}\ndata: ${JSON.stringify(data)}\n\n`);
}

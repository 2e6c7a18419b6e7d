// The faults of the workers scenario. A sleep here is the duration of a fault, and no assertion depends on its length.
import type { Random } from "../../random.ts";
import type { Application } from "./application.ts";

interface FaultContext {
  readonly app: Application;
  readonly random: Random;
  /** The process ID of the serving worker. */
  readonly serving: number;
  /** The process ID of a random other worker. */
  readonly standby: number;
}

type Faults = Readonly<Record<string, (context: FaultContext) => void | Promise<void>>>;

export const FAULTS: Faults = {
  "SIGTERM to the server": ({ app, serving }) => app.kill(serving, "SIGTERM"),
  "restart a standby while the server is frozen": ({ app, random, serving, standby }) =>
    app.freeze(serving, async () => {
      app.kill(standby);
      await app.untilStarted();
      await Bun.sleep(random.between(200, 2500));
    }),
  "kill the server while a standby is frozen": ({ app, serving, standby }) =>
    app.freeze(standby, () => {
      app.kill(serving);
      return app.untilProgress(standby);
    }),
  "reload all workers": ({ app }) => app.reload(),
  "SIGKILL to the server": ({ app, serving }) => app.kill(serving),
  "kill all workers": ({ app, random }) => {
    for (const pid of app.workers) app.kill(pid, random.pick(["SIGKILL", "SIGTERM"] as const));
  },
  "kill a standby during a takeover": async ({ app, random, serving, standby }) => {
    app.kill(serving);
    await Bun.sleep(random.below(400));
    app.kill(standby);
  },
  "kill the frozen server": ({ app, random, serving }) =>
    app.freeze(serving, () => Bun.sleep(random.below(500)).then(() => app.kill(serving))),
};
export const FAULT_COUNT = Object.keys(FAULTS).length;

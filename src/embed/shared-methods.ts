// The methods that the handles of a server, a cluster and a Sentinel set have in common. The HTTP servers are
// imported on first use, because most tests need none.
import type { EmbeddedDeployment } from "./api.ts";
import { commandMethodsOf } from "./command.ts";
import type { HandleNodes } from "./deployment.ts";
import type { Services } from "./services.ts";

export function sharedMethods(
  deployment: HandleNodes,
  services: Services,
): Pick<EmbeddedDeployment, "command" | "commandIn" | "dashboard" | "rest"> {
  return {
    ...commandMethodsOf(deployment),
    async dashboard() {
      const { startDashboard } = await import("./dashboard.ts");
      return (await services.open("dashboard", () => startDashboard(deployment))).url;
    },
    async rest(options) {
      const { openRest } = await import("./rest.ts");
      return await openRest(deployment, services, options);
    },
  };
}

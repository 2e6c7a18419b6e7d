// Applies `bind-source-addr` to all outbound connections of a node.
import { quote } from "../../base/words.ts";
import type { Config } from "../../config/config.ts";
import type { FaultDomain } from "../../io/fault-domain.ts";
import type { Log } from "../../io/serving/log.ts";

export function applySourceAddress(config: Config, domain: FaultDomain, log: Log): void {
  let reportedHost = "";
  const warnOnce = (host: string, ip: string): void => {
    if (host === reportedHost) return;
    reportedHost = host;
    log.warn(
      `Cannot connect to ${ip} from bind-source-addr ${quote(host)}: using the default source address`,
    );
  };
  domain.sourceAddress = () => {
    const host = config.text("bind-source-addr");
    return host === "" ? undefined : { host, onUnusable: (ip) => domain.run(warnOnce, host, ip) };
  };
}

// Refuses a configuration that would let anyone on the network use a host's nodes.
import { requiresBusLogin } from "../../acl/bus-keys.ts";
import { toUnicode } from "../../base/byte-text.ts";
import { printableLine } from "../../base/printable.ts";
import { commandTable } from "../../commands/families.ts";
import type { Config } from "../../config/config.ts";
import { configuredUsers } from "../../config/users.ts";
import { StartError } from "../../io/serving/start-error.ts";

/** Throws a StartError unless both clients and the bus need authentication. */
export function requireAuthentication(config: Config): void {
  const hasTls = config.flag("tls-cluster");
  const needsCertificate = hasTls && config.value("tls-auth-clients") === "yes";
  const users = configuredUsers(config, commandTable);
  const open = users.all().find(({ rules }) => rules.isEnabled && rules.isPasswordless);
  const gaps = [
    open !== undefined &&
      !needsCertificate &&
      `the user ${printableLine(toUnicode(open.name))} needs no password (set requirepass, or give each ACL user one)`,
    !hasTls &&
      config.text("cluster-bus-secret") === "" &&
      !(config.flag("cluster-bus-port-protected-mode") && requiresBusLogin(users)) &&
      "any machine can join the cluster bus (use TLS, or set cluster-bus-secret)",
  ].filter((gap) => gap !== false);
  if (gaps.length > 0)
    throw new StartError(
      `the host listens beyond loopback, but ${gaps.join(", and ")}. Pass --insecure to accept this`,
    );
}

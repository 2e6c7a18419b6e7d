// Implements INFO: the fields that client libraries check on connecting, and the shards' addresses.
import { moduleFields } from "../commands/server/built-in-modules.ts";
import { lowerAscii } from "../resp/ascii.ts";
import type { Args } from "../engine/args.ts";
import { nowMs } from "../io/clock.ts";
import { processId } from "../io/process.ts";
import { runtime } from "../io/runtime.ts";
import { bytesOf, fromUnicode } from "../resp/byte-text.ts";
import { REDIS_VERSIONS } from "../resp/compatibility.ts";
import { renderSections, type Section } from "../resp/info-fields.ts";
import type { Reply } from "../resp/reply.ts";
import { VERSION } from "../config/version.ts";
import { poolExpiryFields } from "./access/certificates.ts";
import type { ProxyClient } from "./client.ts";
import type { Pool } from "./pool.ts";
import { addressText } from "../client/address.ts";

const sectionsOf = (pool: Pool): readonly Section[] => [
  [
    "Server",
    [
      ["redis_version", REDIS_VERSIONS[pool.settings.compatVersion]],
      ["slotmesh_version", VERSION],
      ["redis_mode", "standalone"],
      ["runtime", runtime],
      ["process_id", processId],
      ["tcp_port", pool.port],
      ["uptime_in_seconds", Math.floor((nowMs() - pool.startedAtMs) / 1000)],
      ...poolExpiryFields(pool.settings),
    ],
  ],
  ["Clients", [["connected_clients", pool.clients.size]]],
  ["Persistence", [["loading", 0]]],
  ["Replication", [["role", "master"]]],
  ["Modules", moduleFields(pool.commands.modules)],
  [
    "Shards",
    pool.set.shards.map(({ name, address }, i) => {
      const addressLabel = address === undefined ? "?" : addressText(address);
      return [`shard${i}`, { name: fromUnicode(name), addr: fromUnicode(addressLabel) }];
    }),
  ],
];

export function info({ pool }: ProxyClient, args: Args, reply: Reply): void {
  const requested = new Set<string>();
  for (let i = 1; i < args.count; i++) requested.add(lowerAscii(args.latin1(i)));
  const wantsAll =
    requested.size === 0 || ["all", "everything", "default"].some((word) => requested.has(word));
  const wanted = sectionsOf(pool).filter(([name]) => wantsAll || requested.has(name.toLowerCase()));
  reply.verbatim("txt", bytesOf(renderSections(wanted)));
}

// Implements INFO, ROLE and CONFIG GET on a pinned database. The owner answers, and the proxy replaces the parts that would
// show a cluster node.
import { bytesOf, byteText } from "../../base/byte-text.ts";
import { encodeRequest } from "../../resp/encode.ts";
import {
  type Field,
  type Info,
  infoFields,
  numberedIn,
  numberIn,
  renderSections,
  type Section,
} from "../../resp/info-fields.ts";
import type { Reply } from "../../resp/reply.ts";
import { proxySectionsOf, sectionFilterOf } from "../sharded/info.ts";
import { writeDirectives } from "../sharded/merged-commands.ts";
import { MasterInfos } from "../upstream/merged/master-infos.ts";
import { mergeSettings } from "../upstream/merged/settings.ts";
import { bulksOf, isError } from "../upstream/reply-collector.ts";
import type { ReplyRewrite } from "../upstream/rewriting.ts";
import type { PinnedSession, Planner } from "./session.ts";

const INFO_REPLICATION = encodeRequest(["INFO", "replication"]);
/** A node lists the modules in one field that repeats, which a map cannot hold. The proxy has the same list. */
const PROXY_SECTIONS = /^(Modules|Cluster|Shards)$/;
/** In the other sections, the proxy supplies only these fields. */
const PROXY_FIELDS =
  /^(redis_version|redis_mode|tcp_port|.*_expires_in_days|role|connected_clients|total_connections_received|unavailable_shards)$/;

/** Returns the fields of each section in a reply to INFO. */
function sectionsIn(reply: Uint8Array): Map<string, Map<string, Field[1]>> {
  const texts = byteText(reply)
    .split(/(?:\r\n|\r\ntxt:)# /)
    .slice(1);
  return new Map(texts.map((text) => [text.split("\r\n", 1)[0]!, new Map(infoFields(text))]));
}

/** Returns undefined unless all masters have replied, because tools take an unlisted database for empty. */
function keyspaceOf(
  { database }: PinnedSession,
  ofOwner: ReadonlyMap<string, Field[1]>,
  ofAll: readonly Field[] | undefined,
): Field[] | undefined {
  if (ofAll === undefined) return undefined;
  const own = `db${database.index}`;
  const fields = [
    ...ofAll.filter(([name]) => name !== own),
    ...[...ofOwner].filter(([name]) => name === own),
  ];
  return fields.toSorted(([a], [b]) => Number(a.slice(2)) - Number(b.slice(2)));
}

export const planInfo: Planner = (session, args) => {
  const { client, database, sharded } = session;
  const isWanted = sectionFilterOf(args);
  let masters: MasterInfos | undefined;
  const needsMasters = isWanted("Keyspace") || isWanted("Stats");
  const after = needsMasters ? MasterInfos.read(database.set).then((infos) => (masters = infos)) : undefined;
  const rewrite: ReplyRewrite = (reply) => {
    if (isError(reply)) return reply;
    const sections = sectionsIn(reply);
    const ofProxy = new Map(proxySectionsOf(sharded.router, masters).filter(([name]) => isWanted(name)));
    for (const [name, fields] of ofProxy) {
      if (PROXY_SECTIONS.test(name)) sections.set(name, new Map());
      for (const [field, value] of fields)
        if (PROXY_FIELDS.test(field)) sections.get(name)?.set(field, value);
    }
    // Job queues ask whether their keys can be evicted.
    const memory = sections.get("Memory");
    if (String(memory?.get("maxmemory_exempt_databases")).split(",").includes(String(database.index)))
      memory!.set("maxmemory_policy", "noeviction");
    const shown = [...sections].flatMap(([name, ofOwner]): Section[] => {
      if (PROXY_SECTIONS.test(name)) return [[name, ofProxy.get(name) ?? []]];
      const fields = name === "Keyspace" ? keyspaceOf(session, ofOwner, ofProxy.get(name)) : [...ofOwner];
      return fields === undefined ? [] : [[name, fields]];
    });
    return client.encode((to) => to.verbatim("txt", bytesOf(renderSections(shown)))).slice();
  };
  return { access: "read", after, adapt: () => ({ rewrite }) };
};

/** Derives the reply from INFO, which only the owner answers, and which the proxy's user may already run. */
export const planRole: Planner = ({ client }) => {
  const write = (to: Reply, info: Info): void => {
    const replicas = [...numberedIn(info, "slave").values()].filter((one) => one.get("state") === "online");
    to.array(3);
    to.bulk("master");
    to.integer(numberIn(info, "master_repl_offset"));
    to.array(replicas.length);
    for (const replica of replicas) {
      to.array(3);
      for (const name of ["ip", "port", "offset"]) to.bulkLatin1(replica.get(name) ?? "");
    }
  };
  const rewrite: ReplyRewrite = (reply) =>
    isError(reply) ? reply : client.encode((to) => write(to, infoFields(byteText(reply)))).slice();
  return { access: "read", adapt: () => ({ request: INFO_REPLICATION, rewrite }) };
};

export const planConfigGet: Planner = ({ client }) => {
  const rewrite: ReplyRewrite = (reply) =>
    isError(reply)
      ? reply
      : client.encode((to) => writeDirectives(to, mergeSettings([bulksOf(reply)]))).slice();
  return { access: "read", adapt: () => ({ rewrite }) };
};

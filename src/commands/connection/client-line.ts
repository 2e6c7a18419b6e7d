// Formats a client's line of CLIENT LIST, CLIENT INFO and ACL LOG.
import { fromUnicode } from "../../base/byte-text.ts";
import type { Client } from "../client.ts";
import type { CommandTable } from "../table.ts";

/** The name and version that a client library reports with CLIENT SETINFO (Redis 7.2). */
export interface WithLibrary {
  libraryName: string;
  libraryVersion: string;
}

/** Formats one line of CLIENT LIST as a byte string. */
export function describeClient(client: Client, table: CommandTable, nowMs: number): string {
  const row = client.lastCommand < 0 ? undefined : table.rows[client.lastCommand];
  const { buffers, traffic } = client;
  const { subscriptions } = client;
  const ageSeconds = Math.floor((nowMs - client.createdAtMs) / 1000);
  const idleSeconds = Math.max(0, Math.floor((nowMs - client.lastActiveAtMs) / 1000));
  let line = `id=${client.id} addr=${fromUnicode(client.address)} laddr=${fromUnicode(client.localAddress)}`;
  line += ` fd=${client.descriptor} name=${client.name} age=${ageSeconds} idle=${idleSeconds}`;
  line += ` flags=${flagsOf(client)} db=${client.database} sub=${subscriptions?.channel.size ?? 0}`;
  line += ` psub=${subscriptions?.pattern.size ?? 0} ssub=${subscriptions?.shard.size ?? 0}`;
  line += ` multi=${client.queuedCount} watch=${client.watchedCount}`;
  line += ` qbuf=${buffers.inputBytes} qbuf-free=${buffers.inputFreeBytes} argv-mem=${buffers.argumentBytes}`;
  line += ` multi-mem=${client.queuedBytes} rbs=${buffers.replyCapacityBytes} rbp=${buffers.replyPeakBytes}`;
  line += ` obl=${buffers.replyBytes} oll=${buffers.queuedBlocks} omem=${buffers.queuedBytes}`;
  line += ` omem-shared=0 omem-unshared=${buffers.queuedBytes}`;
  line += ` tot-mem=${client.memoryBytes} events=${client.isReading ? "r" : ""}${buffers.queuedBytes > 0 ? "w" : ""}`;
  line += ` cmd=${row?.fullName ?? "NULL"} user=${client.user.name}`;
  line += ` redir=${client.tracking?.redirect ?? -1} resp=${client.protocol}`;
  line += ` lib-name=${client.libraryName} lib-ver=${client.libraryVersion}`;
  line += ` io-thread=0 tot-net-in=${traffic.inputBytes} tot-net-out=${traffic.outputBytes}`;
  const finishedCommands = traffic.commands - (client.isBlocked ? 1 : 0);
  line += ` tot-cmds=${finishedCommands} read-events=${traffic.reads}`;
  return `${line} avg-pipeline-len-sum=${traffic.requests} avg-pipeline-len-cnt=${traffic.batches}`;
}

export function flagsOf(client: Client): string {
  let flags = "";
  if (client.isMonitor) flags += "O";
  if (client.kind === "replica") flags += "S";
  if (client.kind === "master") flags += "M";
  if (client.kind === "pubsub") flags += "P";
  if (client.queuedCount >= 0) flags += "x";
  if (client.isWaiting) flags += "b";
  if (client.tracking !== undefined) flags += "t";
  if (client.tracking?.isBroken === true) flags += "R";
  if (client.tracking?.scope === "broadcast") flags += "B";
  if (client.isDirty) flags += "d";
  if (client.isFinishing) flags += "c";
  if (client.isUnixSocket) flags += "U";
  if (client.readsReplica) flags += "r";
  if (client.isNoEvict) flags += "e";
  if (client.isNoTouch) flags += "T";
  return flags === "" ? "N" : flags;
}

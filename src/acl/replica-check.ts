// A replica announces its own address, so any client that may replicate could collect the passwords of sentinels and
// tools. They therefore ask the master whether its replicas have their password already.
import { levelInInfo, PREVIOUS_LEVEL } from "../base/protocol-level.ts";
import { type Info, infoFields, numberIn } from "../resp/info-fields.ts";
import type { ReplyValue } from "../resp/reply-reader.ts";
import { DEFAULT_USER } from "./users.ts";

/** The INFO field of a master that marks the replicas without the reader's password as `unverified`. */
export const MARKING_FIELD = "verifies_replicas";

const LIST_REPLICAS = ["CLIENT", "LIST", "TYPE", "replica"];

/** The field must precede the replicas, because on Redis a replica's address can contain further lines. */
export const marksReplicas = (info: Info): boolean =>
  info.keys().find((name) => name === MARKING_FIELD || name === "connected_slaves") === MARKING_FIELD;

/**
 * Returns the requests that check a master that marks no replica.
 * @param server the master's INFO server
 */
export function checkRequests(user: string, server: Info): readonly (readonly string[])[] {
  // At protocol level 1, a replica can send RESET, and is then listed as the default user without a login.
  const mayReset = user === DEFAULT_USER && levelInInfo(server) === PREVIOUS_LEVEL;
  return [LIST_REPLICAS, ["INFO", "replication"], LIST_REPLICAS, ...(mayReset ? [["ACL", "USERS"]] : [])];
}

/**
 * Returns the master's INFO replication if the check succeeds. The master does not show which connection has announced
 * an address, so all of its replicas must be logged in as `user`.
 * @param replies the replies to `checkRequests`, none of which is an error
 */
export function checkedInfo(user: string, replies: readonly ReplyValue[]): Info | undefined {
  const [before = "", text = "", after = "", allUsers = user] = replies.map(String);
  const info = infoFields(text);
  const [first, second] = [before.split("\n").filter(Boolean), after.split("\n").filter(Boolean)];
  const isOwn = (line: string): boolean => (/ user=(\S*)/.exec(line)?.[1] ?? user) === user; // Redis 5 has no users
  // A connection that is in both lists was there during INFO, so the count excludes any other.
  const laterIds = new Set(second.map((line) => line.split(" ")[0]));
  const stable = first.filter((line) => laterIds.has(line.split(" ")[0]));
  const areAllOwn = stable.every(isOwn) && stable.length === numberIn(info, "connected_slaves");
  return areAllOwn && allUsers === user ? info : undefined;
}

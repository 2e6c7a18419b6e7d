// Requests INFO and CLUSTER INFO. resp/info-fields.ts has the functions that read the fields.
import { ignoreRefused } from "./errors.ts";
import type { Part } from "../resp/encode.ts";
import { type Info, infoFields, keyCountsIn } from "../resp/info-fields.ts";
import type { ReplyValue } from "../resp/reply-reader.ts";

/** Anything that sends requests to one server, such as a CommandLink. */
export interface Requester {
  ask(...request: readonly Part[]): Promise<ReplyValue>;
}

/** Reads the default sections, or the named ones. Each takes a request, because Redis 6 accepts only one name. */
export async function readInfo(server: Requester, ...sections: readonly string[]): Promise<Info> {
  const requests = sections.length === 0 ? [["INFO"]] : sections.map((section) => ["INFO", section]);
  const replies = await Promise.all(requests.map((request) => server.ask(...request)));
  return infoFields(replies.join("\r\n"));
}

export const readClusterInfo = async (server: Requester): Promise<Info> =>
  infoFields(String(await server.ask("CLUSTER", "INFO")));

/** Like `readInfo`, but omits each section that the server denies, and all if it lacks INFO. */
export const readOptionalInfo = (server: Requester, ...sections: readonly string[]): Promise<Info> =>
  readInfo(
    { ask: async (...request) => (await server.ask(...request).catch(ignoreRefused)) ?? "" },
    ...sections,
  );

/** Returns the number of keys of each database that has any. Undefined if INFO lacks the section, as a proxy's may. */
export async function readKeyCounts(server: Requester): Promise<ReadonlyMap<number, number> | undefined> {
  const text = String(await server.ask("INFO", "keyspace"));
  return /^# Keyspace/im.test(text) ? keyCountsIn(infoFields(text)) : undefined;
}

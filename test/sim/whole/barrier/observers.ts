// Clients that receive output without a request: subscribers, tracking clients and MONITOR.
import type { Argument } from "../../../support/resp.ts";
import type { Connection } from "../connection.ts";
import { connectReader, TAG, type Testbed } from "./testbed.ts";

export const OBSERVERS = [
  "a subscriber",
  "a subscriber of keyspace notifications",
  "a tracking client",
  "a BCAST client",
  "the target of a tracking redirect",
  "MONITOR",
] as const;
export type Observer = (typeof OBSERVERS)[number];

type Requests = readonly (readonly Argument[])[];

/**
 * Connects an observer. Returns the connection that receives the output, followed by any other that it needs.
 * @param reads the requests whose keys a tracking client caches
 */
export async function observe(bed: Testbed, observer: Observer, reads: Requests): Promise<Connection[]> {
  const client = connectReader(bed);
  switch (observer) {
    case "a subscriber":
      await client.must("PSUBSCRIBE", `${TAG}*`);
      return [client];
    case "a subscriber of keyspace notifications":
      await client.must("CONFIG", "SET", "notify-keyspace-events", "KEAn");
      await client.must("PSUBSCRIBE", "__key*");
      return [client];
    case "a tracking client":
      await client.must("HELLO", 3);
      await client.must("CLIENT", "TRACKING", "ON");
      void (await client.pipeline(reads));
      return [client];
    case "a BCAST client":
      await client.must("HELLO", 3);
      await client.must("CLIENT", "TRACKING", "ON", "BCAST");
      return [client];
    case "the target of a tracking redirect": {
      const reader = connectReader(bed);
      await reader.must("CLIENT", "TRACKING", "ON", "REDIRECT", Number(await client.must("CLIENT", "ID")));
      await client.must("SUBSCRIBE", "__redis__:invalidate");
      void (await reader.pipeline(reads));
      return [client, reader];
    }
    case "MONITOR":
      await client.must("MONITOR");
      return [client];
    default:
      return observer satisfies never;
  }
}

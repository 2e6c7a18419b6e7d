// Implements RANDOMKEY. A shard is chosen in proportion to its key count, so all keys are equally likely.
import { randomFraction } from "../../io/random.ts";
import { encodeRequest } from "../../resp/encode.ts";
import { ReplyError } from "../../resp/errors.ts";
import { readReply } from "../../resp/reply-reader.ts";
import type { ShardLink } from "../upstream/link.ts";
import { sendRequest } from "../upstream/reply-collector.ts";
import type { ShardRouter } from "./router.ts";

const DBSIZE = encodeRequest(["DBSIZE"]);

export function randomKey(router: ShardRouter): void {
  const request = router.client.request();
  const pendingReply = router.client.reserveAwaitedReply();
  router.withAllShards(async (all) => {
    const sizes = await Promise.all(all.map(sizeOf));
    const error = sizes.find((size) => size instanceof ReplyError);
    if (error !== undefined) return pendingReply.fail(error);
    let remaining = randomFraction() * sizes.reduce<number>((sum, size) => sum + Number(size), 0);
    const chosen = sizes.findIndex((size) => (remaining -= Number(size)) < 0);
    all[Math.max(0, chosen)]!.send(pendingReply, request);
  });
}

async function sizeOf(link: ShardLink): Promise<number | ReplyError> {
  const size = readReply(await sendRequest(link, DBSIZE));
  return typeof size === "number" || size instanceof ReplyError ? size : 0;
}

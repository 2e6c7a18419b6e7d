// Implements `slotmesh verify`.
import { toUnicode } from "../../base/byte-text.ts";
import { OperatorError } from "../../client/errors.ts";
import { isBucketUrl } from "../../copy/bucket-url.ts";
import type { Place } from "../../copy/verify/sides.ts";
import { DEFAULT_LIMIT, MAX_LIMIT, verify } from "../../copy/verify/verify.ts";
import { exists } from "../../io/disk.ts";
import { hasSourceLogin, readServer } from "../command-line/connection.ts";
import type { Flags } from "../command-line/flags.ts";
import { isInProfile, profileOf } from "../command-line/profile.ts";
import { isUrl } from "../command-line/server-url.ts";
import { isServer } from "./arguments.ts";
import { readSelection, runCopyCommand } from "./command.ts";
import { readStopPoint } from "./stop-point.ts";

/** @param args the arguments after `verify`, as byte strings (one character per byte) */
export function runVerify(args: readonly string[]): Promise<void> {
  return runCopyCommand("verify", args, ({ flags, words: [first, second], ui }) => {
    const [a, b] = readPlaces(flags, first, second);
    const stop = readStopPoint(flags, "verify");
    if (stop !== undefined && "server" in a)
      throw new OperatorError(
        "--before-flush and --until apply to A, which must be a directory with AOFs, or the bucket of a server",
      );
    return verify(
      "path" in a ? { ...a, stop } : a,
      b,
      { selection: readSelection(flags), limit: readLimit(flags), allowsPartial: flags.has("allow-partial") },
      ui,
    );
  });
}

/** Side A uses the login flags of side B, unless it has its own. It uses a profile only if the profile lists it. */
export function readPlaces(flags: Flags, first: string, second: string): [Place, Place] {
  const isShared = !hasSourceLogin(flags) && !isUrl(first);
  const a = readPlace(flags, first, isShared ? "" : "source-", isInProfile(flags, first));
  const b = readPlace(flags, second, "", true);
  if (!isShared || profileOf(flags) !== undefined || !("server" in a && "server" in b)) return [a, b];
  // Passing or omitting --tls would also change the other side.
  const [forA, forB] = flags.has("tls")
    ? ["write A as a redis:// URL", "pass --source-tls instead of --tls"]
    : ["write A as a rediss:// URL", "write B as a rediss:// URL"];
  return [
    { server: { ...a.server, tlsAdvice: forA } },
    { server: { ...b.server, tlsAdvice: b.server.tlsAdvice ?? forB } },
  ];
}

function readPlace(flags: Flags, word: string, prefix: "" | "source-", usesProfile: boolean): Place {
  if (isServer(word)) return { server: readServer(flags, word, prefix, usesProfile) };
  const path = toUnicode(word);
  if (isBucketUrl(path) || exists(path)) return { path };
  throw new OperatorError(`${path} does not exist: name a backup directory, an RDB file, host:port or a URL`);
}

function readLimit(flags: Flags): number {
  const text = flags.value("limit") ?? String(DEFAULT_LIMIT);
  if (!/^\d+$/.test(text) || Number(text) > MAX_LIMIT)
    throw new OperatorError(`--limit needs a number from 0 to ${MAX_LIMIT}, not ${text}`);
  return Number(text);
}

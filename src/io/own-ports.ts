// Finds out whether the other end of a local connection is in this process.
import { readdirSync, readFileSync, readlinkSync } from "node:fs";
import { isPermitted } from "./runtime.ts";

const DESCRIPTORS = "/proc/self/fd";
/** The columns of /proc/net/tcp. See proc(5). */
const [LOCAL_ADDRESS, INODE] = [1, 9];

/** Returns the local ports of this process's IPv4 TCP sockets, or undefined on a system without /proc. */
export function ownTcpPorts(): ReadonlySet<number> | undefined {
  try {
    if (!isPermitted({ name: "read", path: DESCRIPTORS })) return undefined;
    const files = new Set(readdirSync(DESCRIPTORS).map(fileOf));
    const rows = readFileSync("/proc/self/net/tcp", "latin1")
      .split("\n")
      .map((line) => line.trim().split(/ +/));
    const own = rows.filter((row) => files.has(`socket:[${row[INODE]}]`));
    return new Set(own.map((row) => parseInt(row[LOCAL_ADDRESS]!.split(":")[1]!, 16)));
  } catch {
    return undefined;
  }
}

function fileOf(descriptor: string): string {
  try {
    return readlinkSync(`${DESCRIPTORS}/${descriptor}`);
  } catch {
    return ""; // closed meanwhile
  }
}

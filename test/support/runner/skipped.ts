// Explains skipped tests: which files skipped them, what this machine lacks, and how to provide it.
import { canBreakNetwork } from "../clusters/breakable-network.ts";
import { hasRedisPy } from "../libraries/python.ts";
import { hasPeer, PEER_VERSIONS, PEERS } from "../peers.ts";
import { canMount, smallDisk } from "../persistence/disks.ts";
import { hasChromium } from "../system/browser.ts";

/** Optional programs, and the Debian package of each. */
const PROGRAMS = {
  nutcracker: "nutcracker",
  "prometheus-redis-exporter": "prometheus-redis-exporter",
  zsh: "zsh",
  fish: "fish",
  ss: "iproute2",
  prlimit: "util-linux",
} as const;

type Requirement = readonly [name: string, isMet: boolean, remedy: string];

async function requirements(): Promise<Requirement[]> {
  return [
    ...PEERS.map((peer): Requirement => {
      const version = PEER_VERSIONS[peer];
      const remedy = `micromamba create -y -p "$PWD/.peers/${peer}" -c conda-forge ${peer}-server=${version}`;
      return [`${peer} ${version}`, hasPeer(peer), remedy];
    }),
    ...Object.entries(PROGRAMS).map(([program, pack]): Requirement => [
      program,
      Bun.which(program) !== null,
      `apt-get install ${pack}`,
    ]),
    ["chromium", hasChromium, "apt-get install chromium, or set SLOTMESH_CHROMIUM"],
    ["redis-py (long run)", hasRedisPy, "apt-get install python3-redis"],
    ["firewall rules", canBreakNetwork, "apt-get install nftables, and run as root"],
    ["permission to mount", await canMount(smallDisk), "run as root, outside an unprivileged container"],
    ["Linux", process.platform === "linux", "run on Linux"],
  ];
}

/** @param files the file of each skipped test */
export async function explainSkipped(files: readonly string[]): Promise<string> {
  const counts = [...Map.groupBy(files.toSorted(), (file) => file)];
  const missing = (await requirements()).filter(([, isMet]) => !isMet);
  return [
    "skipped tests:",
    ...counts.map(([file, { length }]) => `${String(length).padStart(5)} in ${file}`),
    ...(missing.length === 0
      ? ["The `skipIf` conditions in these files name what the tests need."]
      : ["missing on this machine:", ...missing.map(([name, , remedy]) => `  ${name}: ${remedy}`)]),
  ].join("\n");
}

// Explains skipped tests: which files skipped them, what this machine lacks, and how to provide it.
import { existsSync } from "node:fs";
import { dirname } from "node:path";
import { hasStore, STORE_PACKAGES, STORES } from "../bucket-stores.ts";
import { canBreakNetwork } from "../clusters/breakable-network.ts";
import { hasCommit, UPGRADED_RELEASE } from "../install/earlier-release.ts";
import { hasOldestNode } from "../install/runtime-versions.ts";
import { JOB_LIBRARIES } from "../job-queues/libraries.ts";
import { hasRedisPy } from "../libraries/python.ts";
import { ACTIONLINT, hasPeer, PEER_VERSIONS, type PeerName, PEERS } from "../peers.ts";
import { canMount, smallDisk } from "../persistence/disks.ts";
import { hasChromium } from "../system/browser.ts";
import { hasRedisCli } from "../tools.ts";

/** Optional programs, and the Debian package of each. */
const PROGRAMS = {
  nutcracker: "nutcracker",
  "prometheus-redis-exporter": "prometheus-redis-exporter",
  zsh: "zsh",
  fish: "fish",
  prlimit: "util-linux",
} as const;

type Requirement = readonly [name: string, isMet: boolean, remedy: string];

function peerRequirement(peer: PeerName): Requirement {
  const version = PEER_VERSIONS[peer];
  const remedy = `micromamba create -y -p "$PWD/.peers/${peer}" -c conda-forge ${peer}-server=${version}`;
  return [`${peer} ${version}`, hasPeer(peer), remedy];
}

/** What the optional tests of `bun run test` need. */
function selectionRequirements(): Requirement[] {
  return [
    ...PEERS.map(peerRequirement),
    ["redis-cli", hasRedisCli, "apt-get install redis-tools"],
    ["ip and ss", Bun.which("ip") !== null, "apt-get install iproute2"],
    ["flock", Bun.which("flock") !== null, "apt-get install util-linux"],
    ["ps", Bun.which("ps") !== null, "apt-get install procps"],
    ["Linux", process.platform === "linux", "run on Linux"],
  ];
}

async function otherRequirements(): Promise<Requirement[]> {
  return [
    ...STORES.map((store): Requirement => {
      const remedy = `micromamba create -y -p "$PWD/.peers/${store}" -c conda-forge ${STORE_PACKAGES[store]}`;
      return [store, hasStore(store), remedy];
    }),
    ...Object.entries(PROGRAMS).map(([program, pack]): Requirement => [
      program,
      Bun.which(program) !== null,
      `apt-get install ${pack}`,
    ]),
    ...JOB_LIBRARIES.map(({ name, missingPackage }): Requirement => [
      name,
      missingPackage === undefined,
      `apt-get install ${missingPackage}`,
    ]),
    ["actionlint", existsSync(ACTIONLINT), "install micromamba, and run `.ci/run install`"],
    ["the oldest Node", hasOldestNode, "install micromamba, and run `.ci/run install`"],
    ["chromium", hasChromium, "apt-get install chromium, or set SLOTMESH_CHROMIUM"],
    ["the git history", hasCommit(UPGRADED_RELEASE), "clone with git, or run `git fetch --unshallow`"],
    ["redis-py (soaks)", hasRedisPy, "apt-get install python3-redis"],
    ["firewall rules", canBreakNetwork, "apt-get install nftables, and run as root"],
    ["permission to mount", await canMount(smallDisk), "run as root, outside an unprivileged container"],
  ];
}

/**
 * @param files the file of each skipped test
 * @param isSelection keeps the text short: it names folders, and only what the selection can use
 */
export async function explainSkipped(files: readonly string[], isSelection: boolean): Promise<string> {
  const counts = [...Map.groupBy(files.toSorted(), (file) => (isSelection ? `${dirname(file)}/` : file))];
  const requirements = [...selectionRequirements(), ...(isSelection ? [] : await otherRequirements())];
  const missing = requirements.filter(([, isMet]) => !isMet);
  return [
    "skipped tests:",
    ...counts.map(([path, { length }]) => `${String(length).padStart(5)} in ${path}`),
    ...(missing.length === 0
      ? ["The `skipIf` conditions in these files name what the tests need."]
      : ["to enable them, provide:", ...missing.map(([name, , remedy]) => `  ${name}: ${remedy}`)]),
  ].join("\n");
}

// Finds Debian's redis-py (python3-redis), which only the system's Python can import.
import { spawnSync } from "node:child_process";

export const PYTHON = "/usr/bin/python3";
export const hasRedisPy = spawnSync(PYTHON, ["-c", "import redis"]).status === 0;

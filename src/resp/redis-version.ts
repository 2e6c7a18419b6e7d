/** The Redis release whose replies slotmesh gives. HELLO, INFO and scripts report it. */
export const REDIS_VERSION = "8.8.0";

/** The error for a setting that asks for the replies of another release. */
export const NO_OTHER_VERSION =
  'slotmesh always replies like Redis 8: remove this setting. "Before you upgrade" in CHANGELOG.md lists the replies that differ from Redis 7.0';

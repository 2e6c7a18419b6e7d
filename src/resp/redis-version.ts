/** The Redis release whose replies slotmesh gives. HELLO, INFO and scripts report it. */
export const REDIS_VERSION = "8.8.0";

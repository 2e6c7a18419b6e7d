// The data that 027e3374 was the first release to store. Do not change it: the stored files would no longer match.

export const ACKED_FLAGS = {
  "cluster-write-acks": 1,
  appendonly: "yes",
  appendfsync: "always",
  save: "",
};

/** The list of the stored shard. Its first master acknowledged the early elements, and its second master the late ones. */
export const EARLY_ELEMENTS = ["a", "b", "c"];
export const LATE_ELEMENTS = ["d", "e", "f"];

/** How the processes of a stored directory ended: by an orderly shutdown, or by SIGKILL. */
export const ENDINGS = ["stopped", "killed"] as const;

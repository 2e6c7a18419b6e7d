// What `slotmesh rest` and `slotmesh cluster --rest` print for the clients of the HTTP API.

export interface RestAccess {
  readonly url: string;
  /** Only a random token. The operator's own tokens are never printed. */
  readonly token: string | undefined;
}

/** The variables that `Redis.fromEnv()` of `@upstash/redis` reads, for a shell or an `.env` file. */
export const environmentLines = ({ url, token }: RestAccess): readonly string[] => [
  `UPSTASH_REDIS_REST_URL=${url}`,
  ...(token === undefined ? [] : [`UPSTASH_REDIS_REST_TOKEN=${token}`]),
];

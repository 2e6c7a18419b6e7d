// Signs and sends one request of the S3 API, and converts failures to BucketErrors.
import { AwsV4Signer } from "aws4fetch";
import { printableLine } from "../../base/printable.ts";
import { after, nowMs } from "../../io/clock.ts";
import { codeOf, reasonOf } from "../../io/reason.ts";
import { BucketError } from "../store.ts";
import { CredentialCache, type CredentialProvider, fromEnvironment } from "./credentials.ts";
import { rootUrlOf, type S3Location, variable } from "./location.ts";
import { elementsOf, rootOf, textOf } from "./xml.ts";

/** Shorter than the time that a lease has left at its renewal, so that a retry can still succeed. */
const REPLY_TIMEOUT_MS = 3000;
/** A transfer that is slower than this counts as stalled. */
const MIN_BYTES_PER_MS = 64;
/** S3 sends the first two with the status 400. The last one corrects this client's time for the retry. */
const TRANSIENT_CODES = /^(RequestTimeout|ExpiredToken|InternalError|SlowDown|RequestTimeTooSkewed)$/;
const TRANSIENT_STATUSES = new Set([408, 409, 429]);
const MAX_MESSAGE_LENGTH = 300;

export interface S3Options {
  /** Default: the `AWS_` variables, as for the others. */
  readonly credentials?: CredentialProvider | undefined;
  readonly region?: string | undefined;
  readonly endpoint?: string | undefined;
}

export interface S3Request {
  readonly method: "GET" | "PUT" | "POST" | "DELETE";
  /** The object's whole key. Empty for a request to the bucket. */
  readonly key: string;
  readonly query?: Readonly<Record<string, string>>;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: Uint8Array;
  /** The error codes that are results. */
  readonly expected?: readonly string[];
  /** True if the store may work for a long time before it replies. */
  readonly isSlow?: boolean;
}

export interface S3Reply {
  /** One of the expected codes, or undefined after a success. */
  readonly errorCode: string | undefined;
  readonly headers: Headers;
  readonly bytes: Uint8Array;
  /** The time of the reply on the store's clock. */
  readonly atMs: number;
}

export class S3Http {
  readonly #credentials: CredentialCache;
  readonly #endpoint: string | undefined;
  readonly #signingKeys = new Map<string, ArrayBuffer>();
  #region: string;
  #root: URL;
  /** The store's clock minus this machine's. S3 refuses a signature whose time is wrong by 15 minutes. */
  #clockOffsetMs = 0;

  /** Throws a BucketError. */
  constructor(
    private readonly location: S3Location,
    options: S3Options,
  ) {
    this.#credentials = new CredentialCache(options.credentials ?? fromEnvironment);
    this.#endpoint = options.endpoint ?? variable("AWS_ENDPOINT_URL_S3", "AWS_ENDPOINT_URL");
    this.#region = options.region ?? variable("AWS_REGION", "AWS_DEFAULT_REGION") ?? "us-east-1";
    this.#root = rootUrlOf(location.bucket, this.#region, this.#endpoint);
  }

  async send(request: S3Request): Promise<S3Reply> {
    const signedAtMs = nowMs() + this.#clockOffsetMs;
    const { response, bytes } = await this.#exchange(request, signedAtMs);
    const { headers, ok, status } = response;
    const atMs = Date.parse(headers.get("date") ?? "");
    if (!Number.isNaN(atMs)) this.#clockOffsetMs = atMs - nowMs();
    // A POST can fail after its status 200 was sent.
    const xml = ok && request.method !== "POST" ? undefined : rootOf(bytes);
    if (ok && elementsOf(xml, "Error").length === 0) return { errorCode: undefined, headers, bytes, atMs };
    const errorCode = textOf(xml, "Code") ?? (status === 412 ? "PreconditionFailed" : `HTTP ${status}`);
    if (request.expected?.includes(errorCode) === true) return { errorCode, headers, bytes, atMs };
    if (status === 403 || errorCode === "ExpiredToken") this.#credentials.onRefused();
    const hasMoved = this.#adoptRegion(headers.get("x-amz-bucket-region") ?? textOf(xml, "Region"));
    const isTransient = status >= 500 ? status !== 501 : TRANSIENT_STATUSES.has(status);
    const message = textOf(xml, "Message");
    throw this.error(
      `${request.method} failed with ${errorCode}${message === undefined ? "" : `: ${message}`}`,
      isTransient || hasMoved || TRANSIENT_CODES.test(errorCode),
    );
  }

  error(cause: string, isTransient: boolean): BucketError {
    const text = printableLine(this.#credentials.redact(cause).slice(0, MAX_MESSAGE_LENGTH));
    return new BucketError(`cannot use ${this.location.url} at ${this.#root.host}: ${text}`, isTransient);
  }

  /** Returns true if the store has named another region for the bucket. */
  #adoptRegion(region: string | undefined): boolean {
    if (region === undefined || region === this.#region) return false;
    this.#root = rootUrlOf(this.location.bucket, region, this.#endpoint);
    this.#region = region;
    return true;
  }

  async #exchange(request: S3Request, atMs: number): Promise<{ response: Response; bytes: Uint8Array }> {
    const { url, headers } = await this.#sign(request, atMs);
    const { method, body = null, isSlow = false } = request;
    const abort = new AbortController();
    const startTimer = (byteCount: number, extraMs = 0) =>
      after(REPLY_TIMEOUT_MS + extraMs + byteCount / MIN_BYTES_PER_MS, () => abort.abort());
    const extraMs = isSlow ? 20 * REPLY_TIMEOUT_MS : 0;
    let timer = startTimer(body?.length ?? 0, extraMs);
    try {
      const options = { method, headers, redirect: "manual", signal: abort.signal } as const;
      const response = await fetch(url, { ...options, body: body as Uint8Array<ArrayBuffer> | null });
      timer.stop();
      timer = startTimer(Number(response.headers.get("content-length")) || 1 << 20, extraMs);
      return { response, bytes: new Uint8Array(await response.arrayBuffer()) };
    } catch (error) {
      const cause = (error as Error).cause ?? error; // Node's own message is only "fetch failed"
      const reason = reasonOf(cause).replace(/\. For more information.*/, "") || codeOf(cause); // Bun's advice on fetch()
      throw this.error(abort.signal.aborted ? "no reply in time" : reason, true);
    } finally {
      timer.stop();
    }
  }

  async #sign(
    { method, key, query, headers }: S3Request,
    atMs: number,
  ): Promise<{ url: URL; headers: Headers }> {
    const { accessKeyId, secretAccessKey, sessionToken } = await this.#credentials.get(atMs);
    const url = new URL(key.split("/").map(encodeURIComponent).join("/"), this.#root);
    url.search = new URLSearchParams(query).toString();
    if (this.#signingKeys.size > 1) this.#signingKeys.clear(); // each day and each secret adds a key
    const signed = await new AwsV4Signer({
      method,
      url: url.href,
      // Without this header, Tigris may answer from a region that lags behind.
      headers: /\.(tigris|storage)\.dev$/.test(url.hostname)
        ? { ...headers, "x-tigris-consistent": "true" }
        : { ...headers },
      accessKeyId,
      secretAccessKey,
      ...(sessionToken ? { sessionToken } : {}),
      service: "s3",
      region: this.#region,
      cache: this.#signingKeys,
      datetime: new Date(atMs).toISOString().replace(/[:-]|\.\d+/g, ""),
    }).sign();
    // A compressed reply of R2 has a weak ETag. The header is not signed, because proxies and runtimes change it.
    if (headers?.["range"] === undefined) signed.headers.set("accept-encoding", "identity");
    return signed;
  }
}

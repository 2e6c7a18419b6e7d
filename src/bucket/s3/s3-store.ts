// Implements ObjectStore with the S3 API. Load this module on first use: it imports the signing library.
import { md5 } from "../../io/hash.ts";
import type { ListedPage, ObjectRange, ObjectStore, StoredObject, WriteCondition } from "../store.ts";
import { S3Http, type S3Options, type S3Reply } from "./http.ts";
import { parseLocation } from "./location.ts";
import { elementsOf, rootOf, textOf } from "./xml.ts";

const encoder = new TextEncoder();

export class S3Store implements ObjectStore {
  readonly url: string;
  readonly #prefix: string;
  readonly #http: S3Http;

  /** Throws a BucketError. Sends no request. */
  constructor(url: string, options: S3Options = {}) {
    const location = parseLocation(url);
    this.url = location.url;
    this.#prefix = location.prefix;
    this.#http = new S3Http(location, options);
  }

  async get(key: string, range?: ObjectRange): Promise<StoredObject | undefined> {
    const reply = await this.#http.send({
      method: "GET",
      key: this.#prefix + key,
      headers: range === undefined ? {} : { range: `bytes=${range.from}-${range.to - 1}` },
      expected: ["NoSuchKey"],
    });
    if (reply.errorCode !== undefined) return undefined;
    const modifiedAtMs = Date.parse(reply.headers.get("last-modified") ?? "");
    return { bytes: reply.bytes, etag: this.#etagOf(reply), modifiedAtMs, readAtMs: reply.atMs };
  }

  async put(key: string, body: Uint8Array, condition?: WriteCondition): Promise<string | undefined> {
    const headers =
      condition === "absent" ? { "if-none-match": "*" } : condition ? { "if-match": condition.etag } : {};
    const expected = condition === undefined ? [] : ["PreconditionFailed", "NoSuchKey"];
    const reply = await this.#http.send({ method: "PUT", key: this.#prefix + key, headers, body, expected });
    return reply.errorCode === undefined ? this.#etagOf(reply) : undefined;
  }

  async list(prefix: string, after: string, token: string | undefined): Promise<ListedPage> {
    const start = after === "" ? {} : { "start-after": this.#prefix + after };
    const position = token === undefined ? start : { "continuation-token": token };
    const query = { "list-type": "2", prefix: this.#prefix + prefix, ...position };
    const { bytes, atMs } = await this.#http.send({
      method: "GET",
      key: "",
      query,
      isSlow: token !== undefined,
    });
    // A reply that is taken for an empty listing would start an empty server.
    const xml = this.#require(elementsOf(rootOf(bytes), "ListBucketResult")[0]);
    const objects = elementsOf(xml, "Contents").map((part) => ({
      key: this.#require(textOf(part, "Key")).slice(this.#prefix.length),
      sizeBytes: Number(this.#require(textOf(part, "Size"))),
      ageMs: atMs - Date.parse(textOf(part, "LastModified") ?? ""),
    }));
    const isLast = textOf(xml, "IsTruncated") !== "true";
    return {
      objects,
      nextToken: isLast ? undefined : this.#require(textOf(xml, "NextContinuationToken")),
    };
  }

  async delete(keys: readonly string[]): Promise<void> {
    const objects = keys.map((key) => `<Object><Key>${this.#prefix + key}</Key></Object>`).join("");
    const body = encoder.encode(`<Delete><Quiet>true</Quiet>${objects}</Delete>`);
    const headers = { "content-md5": Buffer.from(md5(body)).toString("base64") };
    await this.#http.send({ method: "POST", key: "", query: { delete: "" }, headers, body, isSlow: true });
  }

  async createUpload(key: string): Promise<string> {
    const { bytes } = await this.#http.send({
      method: "POST",
      key: this.#prefix + key,
      query: { uploads: "" },
    });
    return this.#require(textOf(rootOf(bytes), "UploadId"));
  }

  async uploadPart(key: string, uploadId: string, number: number, body: Uint8Array): Promise<string> {
    const query = { partNumber: String(number), uploadId };
    return this.#etagOf(await this.#http.send({ method: "PUT", key: this.#prefix + key, query, body }));
  }

  async completeUpload(key: string, uploadId: string, etags: readonly string[]): Promise<void> {
    const parts = etags.map(
      (etag, i) => `<Part><PartNumber>${i + 1}</PartNumber><ETag>${etag}</ETag></Part>`,
    );
    const body = encoder.encode(`<CompleteMultipartUpload>${parts.join("")}</CompleteMultipartUpload>`);
    const request = {
      method: "POST",
      key: this.#prefix + key,
      query: { uploadId },
      body,
      isSlow: true,
    } as const;
    this.#require(textOf(rootOf((await this.#http.send(request)).bytes), "ETag"));
  }

  async abortUpload(key: string, uploadId: string): Promise<void> {
    const request = { method: "DELETE", key: this.#prefix + key, query: { uploadId } } as const;
    await this.#http.send({ ...request, expected: ["NoSuchUpload"] });
  }

  #etagOf({ headers }: S3Reply): string {
    return this.#require(headers.get("etag")?.replace(/^W\//, ""));
  }

  #require<T>(part: T | undefined): T {
    if (part === undefined) throw this.#http.error("the reply is incomplete, or not from an S3 store", true);
    return part;
  }
}

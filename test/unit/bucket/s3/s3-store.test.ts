// Tests the S3 client with replies that a working store does not send. e2e/bucket/stores.test.ts uses real stores.
import { afterEach, expect, test } from "bun:test";
import { Bucket } from "../../../../src/bucket/bucket.ts";
import { S3Store } from "../../../../src/bucket/s3/s3-store.ts";
import * as clock from "../../../../src/io/clock.ts";
import { fileScope } from "../../../support/cleanup.ts";
import { eventually } from "../../../support/eventually.ts";
import {
  errorReply,
  errorXml,
  MOCK_KEYS,
  type MockRequest,
  okReply,
  startMockStore,
} from "../../../support/s3/mock-store.ts";

const scope = fileScope();
afterEach(() => void clock.restoreWallClock());

const BYTES = new TextEncoder().encode("content");

function mock(reply: Parameters<typeof startMockStore>[1]) {
  const { options, requests } = startMockStore(scope, reply);
  const store = new S3Store("s3://data/app", options);
  return { store, bucket: new Bucket(store), requests };
}

const failure = (text: string, isTransient: boolean) => ({
  name: "BucketError",
  message: expect.stringContaining(text),
  isTransient,
});

const signedAtMs = ({ headers }: MockRequest): number =>
  Date.parse(headers.get("x-amz-date")!.replace(/(....)(..)(..T..)(..)/, "$1-$2-$3:$4:"));

test.each([1, -1])(
  "a request is signed again with the store's time if that differs by %d hour",
  async (hours) => {
    const { bucket, requests } = mock((request) => {
      const storeMs = Date.now() + hours * 3_600_000;
      const isSkewed = Math.abs(signedAtMs(request) - storeMs) > 900_000;
      const reply = isSkewed ? errorReply(403, "RequestTimeTooSkewed") : okReply();
      reply.headers.set("date", new Date(storeMs).toUTCString());
      return reply;
    });
    expect([await bucket.put("a", BYTES), await bucket.put("b", BYTES)]).toEqual(['"etag"', '"etag"']);
    expect(requests).toHaveLength(3);
  },
);

test.each([
  ["a header", () => errorReply(301, "PermanentRedirect", { "x-amz-bucket-region": "eu-west-1" })],
  [
    "the body",
    () =>
      new Response(errorXml("AuthorizationHeaderMalformed", "<Region>eu-west-1</Region>"), { status: 400 }),
  ],
])("a request is signed again for the region that %s names", async (_, refusal) => {
  const { bucket, requests } = mock(({ headers }) =>
    headers.get("authorization")!.includes("/eu-west-1/s3/") ? okReply() : refusal(),
  );
  expect([await bucket.put("a", BYTES), await bucket.put("b", BYTES)]).toEqual(['"etag"', '"etag"']);
  expect(requests).toHaveLength(3);
});

test("a redirect is not followed", async () => {
  const { store, requests } = mock(() => errorReply(307, "TemporaryRedirect", { location: "/elsewhere" }));
  await expect(store.get("a")).rejects.toMatchObject(failure("TemporaryRedirect", false));
  expect(requests).toHaveLength(1);
});

test.each([
  [503, "SlowDown"],
  [500, "InternalError"],
  [409, "ConditionalRequestConflict"],
  [429, "TooManyRequests"],
  [400, "RequestTimeout"],
  [400, "ExpiredToken"],
])("a write is repeated with its condition after %d %s", async (status, code) => {
  const { bucket, requests } = mock((_, index) => (index === 0 ? errorReply(status, code) : okReply()));
  expect(await bucket.put("a", BYTES, "absent")).toBe('"etag"');
  const sent = requests.map(({ url, headers, body }) => [url.pathname, headers.get("if-none-match"), body]);
  expect(sent).toEqual([0, 1].map(() => ["/data/app/a", "*", "content"]));
});

test("a request fails after four attempts", async () => {
  const { bucket, requests } = mock(() => new Response("<html>Bad gateway</html>", { status: 502 }));
  await expect(bucket.get("a")).rejects.toMatchObject(failure("GET failed with HTTP 502", true));
  expect([requests.length, bucket.requestCount]).toEqual([4, 4]);
});

test.each([
  [403, "AccessDenied"],
  [404, "NoSuchBucket"],
  [501, "NotImplemented"],
])("a request is not repeated after %d %s", async (status, code) => {
  const { bucket, requests } = mock(() => errorReply(status, code));
  await expect(bucket.get("a")).rejects.toMatchObject(failure(`GET failed with ${code}`, false));
  expect(requests).toHaveLength(1);
});

test("a web server's 404 page does not mean that the object is absent", async () => {
  const { store } = mock(() => new Response("<html>Not found</html>", { status: 404 }));
  await expect(store.get("a")).rejects.toMatchObject(failure("HTTP 404", false));
});

test("a reply with the status 200 and an <Error> is a failure", async () => {
  const { store } = mock(() => okReply(`  \n${errorXml("InternalError")}`));
  await expect(store.completeUpload("a", "id", ["x"])).rejects.toMatchObject(failure("InternalError", true));
  await expect(store.delete(["a"])).rejects.toMatchObject(failure("InternalError", true));
});

test("a batch deletion fails if the store has refused one key", async () => {
  const { store } = mock(() =>
    okReply("<DeleteResult><Error><Key>app/a</Key><Code>AccessDenied</Code></Error></DeleteResult>"),
  );
  await expect(store.delete(["a", "b"])).rejects.toMatchObject(failure("AccessDenied", false));
});

test("an object may contain the text of an error", async () => {
  const { store } = mock(() => okReply(errorXml("NoSuchKey")));
  expect(Buffer.from((await store.get("a"))!.bytes).toString()).toBe(errorXml("NoSuchKey"));
});

test.each([
  ["an HTML page", "<html><body>Please sign in</body></html>"],
  ["an empty reply", ""],
  ["a listing that is cut off", "<ListBucketResult><IsTruncated>false</IsTruncated>"],
  ["a first page without a token", "<ListBucketResult><IsTruncated>true</IsTruncated></ListBucketResult>"],
])("%s is not taken for a complete listing", async (_, body) => {
  const { store } = mock(() => okReply(body));
  await expect(store.list("", "", undefined)).rejects.toMatchObject(failure("not from an S3 store", true));
});

test("a write whose reply has no ETag is not taken for a success", async () => {
  const { store } = mock(() => new Response("<html>Please sign in</html>"));
  await expect(store.put("a", BYTES)).rejects.toMatchObject(failure("not from an S3 store", true));
});

test("a listing's entities are decoded, and its ages use the store's clock", async () => {
  const page = `<ListBucketResult><IsTruncated>true</IsTruncated>
    <NextContinuationToken>a&amp;b&#43;&#x3D;</NextContinuationToken>
    <Contents><Key>app/log/1</Key><LastModified>2020-01-01T00:00:00.000Z</LastModified><Size>7</Size></Contents>
    </ListBucketResult>`;
  const { store } = mock(() => new Response(page, { headers: { date: "Wed, 01 Jan 2020 00:01:00 GMT" } }));
  expect(await store.list("log/", "", undefined)).toEqual({
    objects: [{ key: "log/1", sizeBytes: 7, ageMs: 60_000 }],
    nextToken: "a&b+=",
  });
});

test("another program's key with a control character does not fail the listing", async () => {
  const contents = ["app/a&#x1;&#27;&#9;", "app/b"].map(
    (key) => `<Contents><Key>${key}</Key><Size>7</Size></Contents>`,
  );
  const page = `<ListBucketResult xmlns="http://s3.amazonaws.com/doc/2006-03-01/">${contents.join("")}</ListBucketResult>`;
  const { objects } = await mock(() => new Response(page)).store.list("", "", undefined);
  expect(objects.map(({ key }) => key)).toEqual(["a\uFFFD\uFFFD\t", "b"]);
});

test("a weak ETag is returned in the form that If-Match accepts", async () => {
  const { store } = mock(() => new Response("", { headers: { etag: 'W/"weak"' } }));
  expect((await store.get("a"))!.etag).toBe('"weak"');
});

test("a request without a reply times out", async () => {
  const { store, requests } = mock(() => new Promise(() => {}));
  const outcome = store.get("a").catch((error: unknown) => error);
  await eventually(() => requests.length === 1);
  await clock.advance(3000);
  expect(await outcome).toMatchObject(failure("no reply in time", true));
});

test("an error quotes the store's message without credentials or line breaks, and limits its length", async () => {
  const message = `${Object.values(MOCK_KEYS).join(" ")}\r\n+OK ${"x".repeat(1000)}`;
  const { store } = mock(
    () => new Response(errorXml("Denied", `<Message>${message}</Message>`), { status: 403 }),
  );
  const text = await store.get("a").then(String, String);
  expect(text).toMatch(
    /^BucketError: cannot use s3:\/\/data\/app at 127\.0\.0\.1:\d+: GET failed with Denied: \*{3} \*{3} \*{3}.+$/,
  );
  expect(text.length).toBeLessThan(400);
});

test("the provider is called again after the store has refused its credentials", async () => {
  const { options, requests } = startMockStore(scope, (_, index) =>
    index === 0 ? errorReply(400, "ExpiredToken") : okReply(),
  );
  let calls = 0;
  const credentials = async () => ({ ...MOCK_KEYS, sessionToken: `token-${++calls}` });
  await new Bucket(new S3Store("s3://data", { ...options, credentials })).put("a", BYTES);
  expect(requests.map(({ headers }) => headers.get("x-amz-security-token"))).toEqual(["token-1", "token-2"]);
});

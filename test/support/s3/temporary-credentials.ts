// Requests credentials with a session token from MinIO's AssumeRole.
import { AwsClient } from "aws4fetch";
import { rootOf, textOf } from "../../../src/bucket/s3/xml.ts";
import type { BucketStore } from "../bucket-stores.ts";

/** The credentials are valid for an hour. */
export async function temporaryCredentials(store: BucketStore) {
  const client = new AwsClient({ ...store.keys, service: "sts", region: store.region });
  const response = await client.fetch(store.endpoint, {
    method: "POST",
    headers: { "content-type": "application/x-www-form-urlencoded" },
    body: "Action=AssumeRole&Version=2011-06-15&DurationSeconds=3600",
  });
  const body = await response.bytes();
  const xml = rootOf(body);
  if (!response.ok) throw new Error(`AssumeRole failed: ${new TextDecoder().decode(body)}`);
  return {
    accessKeyId: textOf(xml, "AccessKeyId")!,
    secretAccessKey: textOf(xml, "SecretAccessKey")!,
    sessionToken: textOf(xml, "SessionToken")!,
    expiration: new Date(textOf(xml, "Expiration")!),
  };
}

// Runs the manual's function that shows highlights as HTML.
import { expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { runInThisContext } from "node:vm";
import { createClient } from "redis";
import { startServer } from "../../../src/embed/index.ts";
import { ROOT } from "../../support/servers.ts";

test.each([2, 3] as const)("stored markup stays text in RESP%d", async (RESP) => {
  const page = readFileSync(`${ROOT}docs/developers/search-box.md`, "utf8");
  const [source] = /^async function searchTitles.*?^}/ms.exec(page)!;
  const searchTitles = runInThisContext(`(${source})`) as (
    client: unknown,
    query: string,
  ) => Promise<string[]>;
  await using server = await startServer();
  const client = await createClient({ url: server.url, RESP }).connect();
  try {
    await client.ft.create("books", { title: "TEXT" });
    await client.hSet("book:1", "title", `<b>Café</b> & <mark><script>"run"`);
    expect(await searchTitles(client, "café script")).toEqual([
      "&#60;b&#62;<mark>Café</mark>&#60;/b&#62; &#38; &#60;mark&#62;&#60;<mark>script</mark>&#62;&#34;run&#34;",
    ]);
  } finally {
    client.destroy();
  }
});

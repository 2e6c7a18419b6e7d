import assert from "node:assert/strict";
import { after, afterEach, beforeEach, test } from "node:test";
import { createClient } from "redis";
import { startServer } from "slotmesh";
import { createArticles } from "./articles.js";
import { WordCountEmbeddings } from "./embeddings.js";

const PASSWORD = { id: "password", topics: ["account"], text: "Reset a forgotten password" };
const EMAIL = { id: "email", topics: ["account"], text: "Change your email address or password" };
const CARD = { id: "card", topics: ["account", "billing"], text: "Change your credit card" };
const INVOICE = { id: "invoice", topics: ["billing"], text: "Download an invoice" };

const server = await startServer();
const redis = await createClient({ url: server.url, socket: { connectTimeout: 60_000 } }).connect();
const articles = createArticles(redis, new WordCountEmbeddings({}));
beforeEach(() => articles.add([PASSWORD, EMAIL, CARD, INVOICE]));
afterEach(server.reset); // also drops the index
after(async () => {
  await redis.quit();
  await server.stop();
});

test("the closest articles come first", async () => {
  assert.deepEqual(await articles.find("forgotten password"), [PASSWORD.text, EMAIL.text]);
});

test("a topic excludes closer articles of other topics", async () => {
  assert.deepEqual(await articles.find("change your email"), [EMAIL.text, CARD.text]);
  assert.deepEqual(await articles.find("change your email", "billing"), [CARD.text, INVOICE.text]);
});

test("a removed article is not found", async () => {
  await articles.remove(CARD.id);
  assert.deepEqual(await articles.find("credit card", "billing"), [INVOICE.text]);
});

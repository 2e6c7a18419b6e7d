// The application: stores help articles, and finds those that are closest to a question.
import { FluentRedisVectorStore, Tag } from "@langchain/redis";

const KEY_PREFIX = "article:";

/** `redisClient` is a connected node-redis client. In production, `embeddings` calls an embedding model. */
export function createArticles(redisClient, embeddings) {
  const store = new FluentRedisVectorStore(embeddings, {
    redisClient,
    indexName: "articles",
    keyPrefix: KEY_PREFIX,
    customSchema: [{ name: "topics", type: "tag" }],
  });
  return {
    /** The first call creates the index. */
    add(articles) {
      const documents = articles.map(({ text, topics }) => ({ pageContent: text, metadata: { topics } }));
      return store.addDocuments(documents, { keys: articles.map(({ id }) => KEY_PREFIX + id) });
    },

    /** Returns the texts of the two closest articles, the closest first. `topic` is optional. */
    async find(question, topic) {
      const filter = topic === undefined ? undefined : Tag("topics").eq(topic);
      const documents = await store.similaritySearch(question, 2, filter);
      return documents.map((document) => document.pageContent);
    },

    remove: (id) => store.delete({ ids: [id] }),
  };
}

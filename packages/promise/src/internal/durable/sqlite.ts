/**
 * `#sqlite` on Node, Bun and Deno. Other platforms get `noSqlite.ts`, so that their bundles need no `node:` module.
 */
export { make } from "@toolscope/durable/SqliteLog"

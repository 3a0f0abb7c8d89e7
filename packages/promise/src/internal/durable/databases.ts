/**
 * `#databases` on Node, Bun and Deno. Other platforms get `noDatabases.ts`, so that their bundles need no `node:` module.
 */
export { make as openPostgres } from "@toolscope/durable/PostgresLog"
export { make as openSqlite } from "@toolscope/durable/SqliteLog"

/**
 * Logs that outlive the process.
 *
 * @category Survive restarts
 * @since 0.1.0
 */
export * as Encryption from "./Encryption.ts"
export * as PostgresLog from "./PostgresLog.ts"
export * as SqliteLog from "./SqliteLog.ts"
export * as SqlLog from "./SqlLog.ts"
export * as SqlRateLimiter from "./SqlRateLimiter.ts"

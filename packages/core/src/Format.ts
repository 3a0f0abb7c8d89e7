/**
 * The **public formats** as plain types: reports, journal events, questions, budgets and contracts, as they are once
 * written as JSON.
 *
 * This module needs no Effect, so that programs without Effect can use its types. The schemas of the same formats are
 * `Report.Json`, `Journal.Event`, `Question.Json` and `Contract.Data`. All of these are type aliases, because
 * TypeScript accepts those, but no interfaces, where it expects {@link Json}.
 *
 * @since 0.1.0
 */
export type * from "./internal/data/formats.ts"
export type { RunEvent } from "./internal/data/runEvent.ts"

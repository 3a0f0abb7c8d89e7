/**
 * The **public formats** as plain types: reports, journal events, questions, budgets and contracts, as they are once
 * written as JSON.
 *
 * This module needs no Effect, so that programs without Effect can use its types. `@toolscope/trace` has the
 * schemas of reports and events. These are type aliases, because an interface is not assignable to {@link Json}.
 *
 * @category Read results
 * @since 0.1.0
 */
export type * from "./internal/data/formats/formats.ts"
export type { RunEvent } from "./internal/data/formats/runEvent.ts"
export type * from "./internal/data/formats/inboxFormat.ts"
export type * from "./internal/data/formats/authorizeFormat.ts"

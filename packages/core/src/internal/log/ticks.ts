import type { Json } from "effect/Schema"
import type { Tick } from "./encode.ts"

/** The public `Log` types its ticks as any JSON, so that it promises no format. Only jobs append them. */
export const asTicks = (stored: ReadonlyArray<Json | Tick>): ReadonlyArray<Tick> => stored as ReadonlyArray<Tick>

/**
 * Lets `@toolscope/agent` start reads while its model still writes. `engine/headStart.ts` has the rules.
 */
import type { HeadStartOptions } from "../engine/headStartHooks.ts"
import type { Caller } from "../engine/liveRun.ts"

export type { HeadStart } from "../engine/headStart.ts"
export { headStartsKey } from "../engine/headStartHooks.ts"
export { concurrencyIn, startAhead } from "../session/headStarts.ts"

export type WithHeadStarts = HeadStartOptions<Caller>

/**
 * Parts that the runners of Toolscope's adapters share.
 */
import type { Options, Result } from "@toolscope/adapter"
import * as z from "zod"
import type { Status } from "../src/Runner.ts"
import type { Fixture, Turn } from "./common.ts"
import { resolveFrameworks } from "./resolve.ts"

resolveFrameworks()

export const answer = z.object({ text: z.string() })

export const settings = "contracts; timeout, retry and result for each tool; drain, concurrency and budget"

export const optionsOf = ({ budget, concurrency, drain, tools }: Turn): Options => {
  const byName = <A>(of: (fixture: Fixture) => A) => Object.fromEntries(tools.map((each) => [each.name, of(each)]))
  return {
    contracts: byName(({ acts, repeat }) =>
      acts ? ({ effect: "additive", repeat: repeat === "safe" ? "natural" : "never" } as const) : "readOnly"
    ),
    settings: byName(({ asks, repeat, retries, timeout }) => ({
      // a tool that asks may answer that it was denied
      result: asks ? undefined : answer,
      timeout,
      retry: repeat === "safe" ? retries : 0
    })),
    drain,
    concurrency,
    budget: budget && { attempts: budget.attempts, wallClock: budget.millis }
  }
}

export const statusOf: Record<Result["outcome"], Status> = {
  Succeeded: "succeeded",
  Failed: "failed",
  Cancelled: "cancelled",
  Unknown: "unknown",
  Skipped: "notStarted",
  Denied: "denied",
  Suspended: "waiting"
}

/** The scripted models add a unique part to the id of each call. */
export const idOf = (call: string): string => `${call}.${crypto.randomUUID()}`
export const callOf = (id: string): string => id.split(".")[0]!

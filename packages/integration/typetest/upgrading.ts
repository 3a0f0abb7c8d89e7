/** The advice of UPGRADING.md on types. */
import type * as Adapter from "@toolscope/adapter"
import { Agent } from "@toolscope/agent"
import type * as AiSdk from "@toolscope/ai-sdk"
import { Contract, Tool } from "@toolscope/core"
import type * as Sweeps from "@toolscope/testing/promise"
import { Effect } from "effect"
import { same } from "../../core/typetest/expect.ts"

export const Pay = Tool.make("pay", { contract: Contract.irreversible, handler: () => Effect.void })
const Look = Tool.make("look", { contract: Contract.readOnly, handler: () => Effect.void })

declare const whole: Agent.Options<readonly [typeof Pay]>
// @ts-expect-error its `beforeTurn` reads the values of other tools
export const refused = Agent.run({ ...whole, tools: [Look] })

declare const shared: Omit<Agent.Options<readonly [typeof Pay]>, "beforeTurn">
export const accepted = Agent.run({ ...shared, tools: [Look] })

type Presets = "readOnly" | "idempotent" | "irreversible" | "request" | "command"
same<Adapter.Preset | AiSdk.Preset, Presets>(true)
same<AiSdk.Options<never>["holdRepeats"], boolean | "message" | "ask" | undefined>(true)

same<Parameters<typeof Sweeps.everyFault<number, string>>[0], Sweeps.Subject<number, string>>(true)

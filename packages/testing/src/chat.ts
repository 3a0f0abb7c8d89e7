/**
 * `Sweep.everyFault` for the tools and contracts of `createChats`. Works in any test runner.
 *
 * @category Observe and test
 * @since 0.4.0
 */
import type { ChatModels, ChatsOptions, ChatTools } from "@toolscope/ai-sdk/chat"
import { type ChatEvent, chatOf } from "@toolscope/ai-sdk/internal/shared/sweep"
import * as Effect from "effect/Effect"
import { isFunction } from "effect/Predicate"
import { checkFaultArguments } from "./internal/faults/checks.ts"
import { awaitAsEffect } from "./internal/faults/promises.ts"
import type { Subject as AnySubject } from "./internal/faults/runTrial.ts"
import { searchFaults } from "./internal/faults/search.ts"
import type { Aftermath, FaultOptions, FaultsSwept, People } from "./internal/faults/types.ts"

export { FaultError } from "./internal/faults/error.ts"
export { request } from "./internal/faults/promises.ts"
export type { Aftermath, FaultOptions, FaultsSwept } from "./internal/faults/types.ts"

/**
 * The test that {@link everyFault} runs.
 *
 * @since 0.4.0
 */
export interface Subject<World> extends People {
  /** Makes the world of one run: the fake services, which survive a crash. */
  readonly setup: () => World | PromiseLike<World>
  /** Called for each process. Returns options of `createChats`. The sweep has its own `log` and `user`, and refuses `mcp`. */
  readonly start: (
    world: World
  ) => Partial<ChatsOptions<ChatTools, ChatModels>> | PromiseLike<Partial<ChatsOptions<ChatTools, ChatModels>>>
  readonly messages: ReadonlyArray<string>
  /**
   * The answers of the model, by their place in the conversation: a text, or calls. Without a script, every run asks the
   * `model` of `start`, which should be a fake that reads only its prompt.
   */
  readonly script?: ReadonlyArray<string | ReadonlyArray<{ readonly call: string; readonly params?: unknown }>>
  /**
   * Makes each call that did not succeed again, at most twice, before the script continues. `"repeat"` keeps its parameters.
   * `"reword"` changes their texts of four words or more. A function returns the new parameters.
   */
  readonly stubborn?: "repeat" | "reword" | ((failed: { readonly call: string; readonly params: unknown }) => unknown)
  /** Throws, rejects or returns `false` if the world is wrong. */
  readonly invariant: (world: World, events: ReadonlyArray<ChatEvent>, aftermath: Aftermath) => unknown
}

/**
 * Plays a chat once undisturbed, and then once for each crash, lost answer, stop, and failure of an undo or a probe.
 * The sweep also disturbs each HTTP request, fails the model at each turn, sends the same messages to a second chat, and lets
 * writes take effect after their timeout.
 * Rejects with a {@link FaultError} at the first run that breaks the invariant, diverges or hangs.
 *
 * If a tool calls a fake service instead of a real server, wrap that call in {@link request}. The sweep cannot halt a promise anywhere else.
 * A sweep takes seconds, and longer if a tool has real timers, so raise your runner's timeout.
 *
 * @example
 * ```ts
 * import { everyFault, request } from "@toolscope/testing/chat"
 * import { tool } from "ai"
 * import * as z from "zod"
 *
 * await everyFault({
 *   setup: () => ({ paid: 0 }),
 *   start: (bank) => ({
 *     tools: { pay: tool({ inputSchema: z.object({ order: z.string().regex(/^[1-9]\d*$/) }), execute: () => request(() => ++bank.paid) }) },
 *     contracts: { pay: { effect: "destructive", identity: ["order"], once: true } }
 *   }),
 *   messages: ["Pay the hall"],
 *   script: [[{ call: "pay", params: { order: "1042" } }], "Paid."],
 *   stubborn: "repeat",
 *   invariant: (bank) => bank.paid <= 1
 * })
 * ```
 *
 * @category Sweeps
 * @since 0.4.0
 */
export const everyFault = async <World>(subject: Subject<World>, options: FaultOptions = {}): Promise<FaultsSwept> => {
  await Effect.runPromise(
    checkFaultArguments(subject, options, {
      script: ["a list of answers", Array.isArray],
      stubborn: ['"repeat", "reword" or a function', (u) => u === "repeat" || u === "reword" || isFunction(u)]
    })
  )
  const effectSubject: AnySubject = {
    ...subject,
    setup: awaitAsEffect(subject.setup),
    start: (world: World, log) =>
      awaitAsEffect(async () => ({ chat: chatOf(await subject.start(world), subject, log) })),
    invariant: (world: World, exit, aftermath) =>
      exit._tag === "Success" ? subject.invariant(world, exit.value as ReadonlyArray<ChatEvent>, aftermath) : exit
  }
  return Effect.runPromise(searchFaults(effectSubject, options))
}

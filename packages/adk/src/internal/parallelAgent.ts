/**
 * `ParallelAgent`: no branch outlives the agent.
 */
import { BaseAgent, type Event, type InvocationContext } from "@google/adk"
import { Stop } from "@toolscope/adapter"

interface Branch {
  readonly name: string
  readonly events: AsyncGenerator<Event, void, void>
  last?: Event
}

type Step = { readonly branch: Branch } & ({ readonly next: IteratorResult<Event, void> } | { readonly error: unknown })

/**
 * Replaces ADK's `ParallelAgent`, with the same config and branch names. When a branch fails, the others are stopped and awaited, and the responses of their
 * calls still reach the session. The same happens when the run is aborted, except that the responses need {@link scoped}.
 *
 * A branch fails if it throws, and the agent then throws that error. It also fails if it ends with an error event, as an agent does whose model failed.
 *
 * @example
 * ```ts
 * import { LlmAgent } from "@google/adk"
 * import { ParallelAgent } from "@toolscope/adk"
 *
 * const subAgents = ["flights", "hotels"].map((name) => new LlmAgent({ name, model: "gemini-3.5-flash-lite" }))
 * console.log(new ParallelAgent({ name: "trip", subAgents }).subAgents.length) // => 2
 * ```
 *
 * @category Connect the framework
 * @since 0.2.0
 */
export class ParallelAgent extends BaseAgent {
  constructor(config: ConstructorParameters<typeof BaseAgent>[0]) {
    super(config)
    // the mark by which `isParallelAgent` knows one
    Object.assign(this, { [Symbol.for("google.adk.parallelAgent")]: true })
  }

  protected async *runAsyncImpl(context: InvocationContext): AsyncGenerator<Event, void, void> {
    const outer = Stop.of(context.abortSignal)
    const failed = new AbortController()
    const first = AbortSignal.any([failed.signal, outer?.first ?? context.abortSignal ?? failed.signal])
    const pending = new Map<Branch, Promise<Step>>()
    const advance = (branch: Branch): void => {
      const step = branch.events.next().then(
        (next) => ({ branch, next }),
        (error: unknown) => ({ branch, error })
      )
      pending.set(branch, step)
    }
    let failure: { readonly error: unknown } | undefined
    const release = outer?.hold()
    try {
      for (const agent of this.subAgents) {
        const branch = [context.branch, this.name, agent.name].filter(Boolean).join(".")
        advance({
          name: agent.name,
          events: agent.runAsync(context.clone({ branch, abortSignal: new Stop(first).signal }))
        })
      }
      while (pending.size > 0) {
        const step = await Promise.race(pending.values())
        const { branch } = step
        if ("next" in step && step.next.done !== true) {
          yield (branch.last = step.next.value)
          advance(branch)
          continue
        }
        pending.delete(branch)
        // an error after the stop is only a result of that stop
        if ("error" in step && !first.aborted) failure = step
        if ("error" in step || isFailure(branch.last)) failed.abort(stopBy(`the branch ${branch.name} failed`))
      }
    } finally {
      // The reader has left, so nobody stores further events.
      if (pending.size > 0) failed.abort(stopBy("the run has ended"))
      await Promise.allSettled([...pending.keys()].map(drain))
      release?.()
    }
    if (outer?.first.aborted === true) context.endInvocation = true
    if (failure !== undefined) throw failure.error
  }

  protected runLiveImpl(): AsyncGenerator<Event, void, void> {
    throw new Error("ParallelAgent does not support live runs")
  }
}

/** ADK reports an empty answer of Gemini with the error code `STOP`. */
const isFailure = (last: Event | undefined): boolean =>
  last?.errorCode !== undefined && last.errorCode !== "STOP" && last.content === undefined

const stopBy = (reason: string): Error => Object.assign(new Error(reason), { name: "AbortError" })

/** Closing the generator would not wait for a tool that has yielded an event and still runs. */
const drain = async ({ events }: Branch): Promise<void> => {
  for await (const _ of events);
}

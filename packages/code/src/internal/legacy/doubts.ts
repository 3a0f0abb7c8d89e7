/**
 * Programs that 0.2 began decide by themselves which calls they may repeat, and stored no such decision. They keep this
 * rule until they end. Newer programs leave it to the watcher of the core.
 */
import { type Format, type Tool } from "@toolscope/core"
import * as ExactJson from "@toolscope/core/internal/shared/exactJson"
import * as Judgement from "@toolscope/core/internal/shared/judgement"

export interface Entry {
  readonly command: { readonly line: number; readonly tool: string }
  /** The parameters with their secrets, because one secret can have several tokens. */
  readonly params?: unknown
  readonly end?: { readonly call: Format.CallReport; readonly key: string | undefined } | { readonly refusal: string }
}

type Ended = Extract<Entry["end"], { readonly call: unknown }>

/** Whether a call may start, given the earlier ones. */
export type Permission = { readonly key?: string } | { readonly refusal: string }

const sorted = (value: unknown): unknown =>
  typeof value !== "object" || value === null
    ? value
    : Array.isArray(value)
      ? value.map(sorted)
      : Object.fromEntries(
          Object.entries(value)
            .sort(([a], [b]) => (a < b ? -1 : 1))
            .map(([key, inner]) => [key, sorted(inner)])
        )

const signatureOf = ({ command, params }: Entry): string => ExactJson.stringify([command.tool, sorted(params)])

const isInDoubt = ({ call }: Ended): boolean => {
  const { changes, stands } = Judgement.of(call)
  // stored programs were judged without a look at the gate
  const mayStillAct = call.leftBehind && call.contract.effect !== "none"
  return !stands && (mayStillAct || (changes !== "none" && changes !== "undone"))
}

export class Doubts {
  /** The last call that ended in doubt, by its tool and parameters. */
  private readonly last = new Map<string, Entry>()

  permit(entry: Entry, { contract }: Tool.Any): Permission {
    if (this.last.size === 0 || contract.effect === "none" || contract.repeat === "natural") return {}
    const earlier = this.last.get(signatureOf(entry))
    const end = earlier?.end as Ended | undefined
    if (end === undefined || !isInDoubt(end)) return {}
    if (contract.repeat === "keyed" && end.key !== undefined) return { key: end.key }
    const { line } = earlier!.command
    return {
      refusal: `the same call${line > 0 ? ` on line ${line}` : ""} may have happened, and cannot safely be repeated. Check first`
    }
  }

  note(entry: Entry, end: Ended): void {
    if (end.call.contract.effect === "none") return
    if (isInDoubt(end)) return void this.last.set(signatureOf(entry), entry)
    if (this.last.size === 0 || end.call.outcome !== "Succeeded" || end.key === undefined) return
    // only a success under the same key answers the call in doubt
    const signature = signatureOf(entry)
    if ((this.last.get(signature)?.end as Ended | undefined)?.key === end.key) this.last.delete(signature)
  }
}

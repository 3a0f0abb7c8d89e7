/**
 * Records how each call of one program has ended. The ledger changes only when the program takes an event, so a replay finds it in the
 * same state at each command.
 *
 * - **In doubt, not repeated.** While a call may have acted without an answer, the same call starts again only if its contract
 *   allows that: freely if `repeat` is `natural`, and under the same idempotency key if it is `keyed`.
 */
import { ExactJson, type Format, Judgement, type Tool } from "@toolscope/core"
import type { Call } from "../CodeError.ts"
import type { Command } from "./protocol.ts"

type CallCommand = Extract<Command, { readonly op: "call" }>

interface Entry {
  readonly command: CallCommand
  /** The parameters with their secrets, because one secret can have several tokens. */
  readonly params?: unknown
  /** Present once the call has ended, or was refused. */
  end?: Ended | { readonly refusal: string }
}

export interface Ended {
  readonly call: Format.CallReport
  /** Why the call was denied, if a reason was given. */
  readonly denial: string | undefined
  /** The idempotency key of the call, if it is known. */
  readonly key: string | undefined
}

/** Whether a call may start, given the earlier ones. */
export type Permission = { readonly key?: string } | { readonly refusal: string }

const maxParams = 120
const maxReason = 1_000

const cut = (text: string, most: number): string =>
  text.length > most ? `${text.slice(0, most).toWellFormed()}…` : text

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
  const { changes, mayStillAct, stands } = Judgement.of(call)
  return !stands && (mayStillAct || (changes !== "none" && changes !== "undone"))
}

const warnings: Readonly<Record<Judgement.Changes, string | undefined>> = {
  none: undefined,
  undone: undefined,
  remain: "It has changed something, and that remains",
  partlyUndone: "Some of its changes were undone, and others remain",
  undoFailed: "Undoing it failed, so it may still be in effect",
  inDoubt: "It may have happened. Check before you repeat it"
}

/** Why a call gave no value, and what else its caller must know. The reason is cut after `most` characters, but no warning is. */
export const messageOf = ({ call, denial }: Ended, most = Infinity): string => {
  const { changes, editedParams, error, mayStillAct, stands } = Judgement.of(call)
  const why = call.outcome === "Denied" ? (denial ?? "a person refused") : (error ?? call.stoppedBy?.reason)
  const parts = [
    stands || why === undefined ? undefined : cut(why, most),
    stands && changes === "remain" ? undefined : warnings[changes],
    mayStillAct ? "It may still be running" : undefined,
    editedParams === undefined ? undefined : `A person changed its parameters to ${ExactJson.stringify(editedParams)}`
  ]
  return parts.flatMap((part) => part?.replace(/\.$/, "") ?? []).join(". ")
}

export class Ledger {
  private readonly entries = new Map<number, Entry>()
  /** The calls that have effects, by the key of each effect. */
  private readonly byKey = new Map<string, Array<Entry>>()
  /** The last call that ended in doubt, by its tool and parameters. */
  private readonly doubts = new Map<string, Entry>()

  /** Notes a call, and says whether it may start. */
  begin(command: CallCommand, { contract }: Tool.Any, params: unknown): Permission {
    const entry = contract.effect === "none" ? { command } : { command, params }
    this.entries.set(command.id, entry)
    if (this.doubts.size === 0 || contract.effect === "none" || contract.repeat === "natural") return {}
    const earlier = this.doubts.get(signatureOf(entry))
    const end = earlier?.end as Ended | undefined
    if (end === undefined || !isInDoubt(end)) return {}
    if (contract.repeat === "keyed" && end.key !== undefined) return { key: end.key }
    const { line } = earlier!.command
    return {
      refusal: `the same call${line > 0 ? ` on line ${line}` : ""} may have happened, and cannot safely be repeated. Check first`
    }
  }

  refuse(command: CallCommand, refusal: string): void {
    this.entries.set(command.id, { command, end: { refusal } })
  }

  end(id: number, end: Ended): void {
    const entry = this.entries.get(id)!
    entry.end = end
    for (const { key } of end.call.effects) this.byKey.set(key, [...(this.byKey.get(key) ?? []), entry])
    if (end.call.contract.effect === "none") return
    if (isInDoubt(end)) return void this.doubts.set(signatureOf(entry), entry)
    if (this.doubts.size === 0 || end.call.outcome !== "Succeeded" || end.key === undefined) return
    // only a success under the same key answers the call in doubt
    const signature = signatureOf(entry)
    if ((this.doubts.get(signature)?.end as Ended | undefined)?.key === end.key) this.doubts.delete(signature)
  }

  /** Records the state of these effects after an undo. */
  update(effects: ReadonlyArray<Pick<Format.EffectReport, "key" | "state">>): void {
    for (const { key, state } of effects)
      for (const entry of this.byKey.get(key) ?? []) {
        const { call, ...rest } = entry.end as Ended
        const updated = call.effects.map((effect) => (effect.key === key ? { ...effect, state } : effect))
        // as in a plan, a call without an answer is no longer in doubt once it has been undone
        const isCleared =
          call.outcome === "Unknown" && !call.leftBehind && updated.every((one) => one.state === "compensated")
        const outcome = !isCleared ? call.outcome : call.error === undefined ? "Cancelled" : "Failed"
        entry.end = { ...rest, call: { ...call, outcome, used: false, effects: updated } }
      }
  }

  /** The calls that failed, were stopped or changed something, in the order in which the program made them. */
  list(): ReadonlyArray<Call> {
    return [...this.entries.values()].flatMap(({ command: { line, params, tool }, end }): ReadonlyArray<Call> => {
      if (end === undefined) return []
      const head = { ...(line > 0 ? { line } : {}), tool, params: cut(params, maxParams) }
      if ("refusal" in end) return [{ ...head, outcome: "Refused", message: cut(end.refusal, 2 * maxReason) }]
      const { changes, check, stands } = Judgement.of(end.call)
      const message = messageOf(end, maxReason)
      if (stands && changes === "none" && message === "") return []
      return [
        {
          ...head,
          outcome: end.call.outcome,
          ...(message === "" ? {} : { message }),
          ...(changes === "none" ? {} : { changes }),
          ...(check.length === 0 ? {} : { idempotencyKeys: check })
        }
      ]
    })
  }
}

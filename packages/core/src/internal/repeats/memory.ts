/**
 * `Memory` owns the writes of one conversation with a model, at any depth, and says which of them are in doubt.
 *
 * - **Only a cache.** Everything here follows from the ticks, except what a check has ruled out, which we can ask again.
 * - **Doubts stay.** A long conversation forgets its oldest writes, but never one that is in doubt.
 * - **A dropped answer holds.** A model that gives an answer again would repeat its changes, so they count as doubts.
 * - **One message, one repeat.** A refusal notes the last message of a person. A later message allows one repeat.
 */
import { defined } from "../data/json.ts"
import type { Doubt } from "../plan/repeat.ts"
import type { OwnChange, Undo, Write } from "./writes.ts"

const most = 10_000

const idOf = ({ index, place }: Write): string => `${index} ${place}`
const nameOf = ({ key, place }: Doubt): string => `${place} ${key}`
const signatureOf = (tool: string, params: string): string => `${tool} ${params}`

export class Memory {
  /** The number of the last message of a person. */
  heard = 0
  private readonly writes = new Map<string, Write>()
  /** The ids of the writes with one tool and equal parameters, oldest first. */
  private readonly equal = new Map<string, Set<string>>()
  private readonly ownerOf = new Map<string, string>()
  /** The ids of the writes that may be in doubt, so that a decision need not look at the others. */
  private readonly suspects = new Set<string>()
  private readonly undos = new Map<string, Undo>()
  /** The repeats that have succeeded, by the keys under which they ran. */
  private readonly answered = new Map<string, Map<string, Write>>()
  private readonly drops: Array<(write: Write) => boolean> = []
  private readonly ruledOut = new Set<string>()
  /** By doubt: the message of a person that had been heard at its first refusal. */
  private readonly refused = new Map<string, number>()

  /** Adds a write, or replaces it by its newer state. */
  note(write: Write): void {
    const id = idOf(write)
    const before = this.writes.get(id)
    const { changes, end, params, repeat, tool, undos } = write
    if (before !== undefined && before.params !== params) this.unlist(before)
    this.writes.set(id, write)
    const signature = signatureOf(tool, params)
    this.equal.set(signature, (this.equal.get(signature) ?? new Set<string>()).add(id))
    for (const { key } of changes) this.ownerOf.set(key, id)
    if (changes.some((change) => this.kindOf(write, change) !== undefined)) this.suspects.add(id)
    for (const undo of undos) this.noteUndo(undo)
    if (end === "succeeded" && repeat?.keys !== undefined)
      for (const { key } of changes) this.answered.set(key, (this.answered.get(key) ?? new Map()).set(id, write))
    if (repeat !== undefined && before === undefined && repeat.isAllowed === true) this.useUp(repeat.doubts)
    if (repeat !== undefined && end === "refused" && before?.end !== "refused")
      for (const name of repeat.doubts.map(nameOf)) if (!this.refused.has(name)) this.refused.set(name, repeat.heard)
    if (this.writes.size > most) this.forgetOldest()
  }

  noteUndo(undo: Undo): void {
    const { hasSucceeded, key, order } = undo
    const [owner, known] = [this.ownerOf.get(key), this.undos.get(key)]
    if (known !== undefined && (known.order > order || (known.order === order && known.hasSucceeded))) return
    this.undos.set(key, undo)
    if (owner !== undefined && !hasSucceeded) this.suspects.add(owner)
  }

  /** The conversation no longer has the answers that made these writes ("A dropped answer holds"). */
  drop(isDropped: (write: Write) => boolean): void {
    this.drops.push(isDropped)
    for (const [id, write] of this.writes) if (isDropped(write)) this.suspects.add(id)
  }

  /** A probe or a person has said that this change is not in effect. */
  ruleOut(doubt: Doubt): void {
    this.ruledOut.add(nameOf(doubt))
  }

  /** Whether a person has written since a call was refused for each of these doubts ("One message, one repeat"). */
  isAllowed(doubts: ReadonlyArray<Doubt>): boolean {
    return doubts.every((doubt) => (this.refused.get(nameOf(doubt)) ?? Infinity) < this.heard)
  }

  useUp(doubts: ReadonlyArray<Doubt>): void {
    for (const doubt of doubts) this.refused.delete(nameOf(doubt))
  }

  equalTo(tool: string, params: string): ReadonlyArray<Write> {
    return [...(this.equal.get(signatureOf(tool, params)) ?? [])].map((id) => this.writes.get(id)!)
  }

  /** The writes of this tool that have a change in doubt, of their own or in their child runs. */
  troubled(tool: string): ReadonlyArray<Write> {
    const { inDoubt } = this
    const own = inDoubt.filter((write) => write.tool === tool)
    const inner = inDoubt.filter(({ place }) => place.includes("@"))
    if (inner.length === 0) return own
    const isAround = (write: Write) => write.tool === tool && inner.some(({ place }) => place.startsWith(write.inside))
    return [...new Set([...own, ...[...this.writes.values()].filter(isAround)])]
  }

  /** The writes in the child runs of these calls, at any depth. */
  inside(prefixes: ReadonlyArray<string>): ReadonlyArray<Write> {
    return [...this.writes.values()].filter(({ place }) => prefixes.some((prefix) => place.startsWith(prefix)))
  }

  /** The writes that have a change of their own in doubt. */
  get inDoubt(): ReadonlyArray<Write> {
    if (this.suspects.size === 0) return []
    return [...this.suspects].map((id) => this.writes.get(id)!).filter((write) => this.doubtsOf(write).length > 0)
  }

  doubtsOf(write: Write): ReadonlyArray<Doubt> {
    const { at, changes, place, session, tool } = write
    return changes.flatMap((change): ReadonlyArray<Doubt> => {
      const kind = this.kindOf(write, change)
      const doubt = kind && { ...defined({ session }), place, tool, key: change.key, kind, at }
      return doubt === undefined || this.ruledOut.has(nameOf(doubt)) ? [] : [doubt]
    })
  }

  /** Whether somebody has begun to undo a change of this write. */
  hasUndo({ changes }: Write): boolean {
    return changes.some((change) => change.kind === "undo" || this.undoOf(change) !== undefined)
  }

  /** Whether a change of this write has certainly happened, and nobody has begun to undo it. */
  remains({ changes }: Write): boolean {
    return changes.some((change) => change.kind === undefined && this.undoOf(change) === undefined)
  }

  private undoOf({ key, order }: OwnChange): Undo | undefined {
    const undo = this.undos.get(key)
    return undo !== undefined && undo.order >= order ? undo : undefined
  }

  private isDropped(write: Write): boolean {
    return this.drops.some((isDropped) => isDropped(write))
  }

  private kindOf(write: Write, change: OwnChange): Doubt["kind"] | undefined {
    const { contract, end } = write
    const undo = this.undoOf(change)
    if (change.kind === "error" || undo?.hasSucceeded === true) return undefined
    if (undo !== undefined || change.kind === "undo") return "undo"
    const repeats = [...(this.answered.get(change.key)?.values() ?? [])]
    if (repeats.some((repeat) => !this.isDropped(repeat))) return undefined
    if (repeats.length > 0) return "happened"
    // without a contract we cannot tell a write from a read, and an error is no reason to suspect one
    if (contract.asserted === "default" && end === "failed") return undefined
    return change.kind ?? (end === "unanswered" || this.isDropped(write) ? "happened" : undefined)
  }

  private forgetOldest(): void {
    for (const [id, write] of this.writes) {
      if (this.writes.size <= most * 0.9) return
      if (this.doubtsOf(write).length > 0) continue
      this.unlist(write)
      this.writes.delete(id)
      this.suspects.delete(id)
      for (const { key } of write.changes) if (this.ownerOf.get(key) === id) this.ownerOf.delete(key)
    }
  }

  private unlist(write: Write): void {
    const signature = signatureOf(write.tool, write.params)
    const ids = this.equal.get(signature)!
    ids.delete(idOf(write))
    if (ids.size === 0) this.equal.delete(signature)
  }
}

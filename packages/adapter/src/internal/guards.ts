/**
 * Keeps the guard of each conversation, which remembers its changes in doubt. A session may close between two turns, and
 * a conversation may have several, so guards are kept apart from them.
 */
import type { Guard } from "@toolscope/promise/internal/shared/repeats"
import { guardOf, type OfRepeats } from "./guardOf.ts"
import { nameOf } from "./sessions.ts"

interface Guarded {
  readonly guard: Guard
  /** The messages of the user that the guard has heard. Parallel branches may each be at another one. */
  readonly prompts: Set<unknown>
}

/** No framework says when a conversation is over. Beyond so many, we forget the oldest, and those without doubts first. */
const most = 10_000

export class Guards {
  private readonly byObject = new WeakMap<object, Guarded>()
  /** The one that was used longest ago comes first. */
  private readonly byName = new Map<string, Guarded>()
  private readonly unnamed = new Set<WeakRef<Guard>>()
  private readonly collected = new FinalizationRegistry<WeakRef<Guard>>((one) => this.unnamed.delete(one))
  private readonly options: OfRepeats

  constructor(options: OfRepeats) {
    this.options = options
  }

  /** The guard of a conversation whose last message of the user is `prompt`. */
  at(conversation: string | object, prompt: unknown): Guard {
    const { guard, prompts } = this.entryOf(conversation)
    const name = typeof prompt === "object" && prompt !== null ? nameOf(prompt) : prompt
    if (!prompts.has(name)) guard.hear()
    // without messages, a denial would last for good
    if (prompt === undefined) guard.memory.written++
    prompts.add(name)
    return guard
  }

  /** Keys are unique, so the caller need not know how its framework names a conversation. */
  closeDoubt(key: string, as: "happened" | "notHappened"): boolean {
    const guards = [
      ...Array.from(this.byName.values(), ({ guard }) => guard),
      ...Array.from(this.unnamed, (one) => one.deref())
    ]
    return guards.some((guard) => guard?.closeDoubt(key, as) === true)
  }

  end(conversation: string | object): void {
    if (typeof conversation === "string") this.byName.delete(conversation)
    else this.byObject.delete(conversation)
  }

  private entryOf(conversation: string | object): Guarded {
    const known = typeof conversation === "string" ? this.byName.get(conversation) : this.byObject.get(conversation)
    const entry = known ?? { guard: guardOf(this.options), prompts: new Set() }
    if (typeof conversation !== "string") return known ?? this.addUnnamed(conversation, entry)
    this.byName.delete(conversation)
    if (this.byName.size >= most) this.makeRoom()
    this.byName.set(conversation, entry)
    return entry
  }

  private addUnnamed(conversation: object, entry: Guarded): Guarded {
    const weak = new WeakRef(entry.guard)
    this.byObject.set(conversation, entry)
    this.unnamed.add(weak)
    this.collected.register(entry.guard, weak)
    return entry
  }

  private makeRoom(): void {
    for (const keepsDoubts of [true, false])
      for (const [name, { guard }] of this.byName) {
        if (this.byName.size < most * 0.9) return
        if (!keepsDoubts || guard.memory.inDoubt.length === 0) this.byName.delete(name)
      }
  }
}

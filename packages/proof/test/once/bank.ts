/** A bank with one order, whose ledger knows nothing of Toolscope. */
import { Refusal } from "@toolscope/core"
import * as Effect from "effect/Effect"
import type { Fault } from "./scenario.ts"

export interface Charge {
  readonly key: string
  readonly receipt: string
  isRefunded: boolean
}

export class Bank {
  readonly ledger: Array<Charge> = []
  mostAtOnce = 0
  private readonly honoursKeys: boolean
  private faults: ReadonlyArray<Fault>

  constructor(honoursKeys: boolean, faults: ReadonlyArray<Fault>) {
    this.honoursKeys = honoursKeys
    this.faults = faults
  }

  get standing(): ReadonlyArray<Charge> {
    return this.ledger.filter(({ isRefunded }) => !isRefunded)
  }

  has(key: string): boolean {
    return this.standing.some((charge) => charge.key === key)
  }

  repair(): void {
    this.faults = []
  }

  charge(key: string): Effect.Effect<string, Refusal> {
    return Effect.suspend(() => {
      const [fault = "none", ...later] = this.faults
      this.faults = later
      const response = this.respond(key, fault)
      return Effect.andThen(Effect.sleep(fault === "isSlow" ? 2_000 : 50), response)
    })
  }

  /** As a careless refund does, this goes by the order and not by the key. So the undo of a duplicate does harm. */
  refund(): Effect.Effect<void> {
    return Effect.suspend(() => {
      for (const charge of this.ledger) charge.isRefunded = true
      return Effect.sleep(50)
    })
  }

  private respond(key: string, fault: Fault): Effect.Effect<string, Refusal> {
    const lost = Effect.die(new Error("socket hang up"))
    if (fault === "losesRequest") return lost
    // a key outlives its refund, as at real services
    const known = this.honoursKeys ? this.ledger.find((charge) => charge.key === key) : undefined
    if (fault === "declines" && known === undefined) return Effect.fail(new Refusal("declined"))
    const { receipt } = known ?? this.book(key)
    return fault === "losesResponse" ? lost : Effect.succeed(receipt)
  }

  private book(key: string): Charge {
    const charge = { key, receipt: `receipt ${this.ledger.length + 1}`, isRefunded: false }
    this.ledger.push(charge)
    this.mostAtOnce = Math.max(this.mostAtOnce, this.standing.length)
    return charge
  }
}

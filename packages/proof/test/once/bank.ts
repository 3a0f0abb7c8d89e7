/** A bank with one order, whose ledger knows nothing of Toolscope. */
import { Refusal } from "@toolscope/core"
import * as Effect from "effect/Effect"
import type { Fault, Scenario } from "./scenario.ts"

export interface Charge {
  readonly key: string
  readonly receipt: string
  readonly at: number
  isRefunded: boolean
}

/** A contract must leave a request this time to reach the bank. */
const travelMillis = 50

export class Bank {
  readonly ledger: Array<Charge> = []
  mostAtOnce = 0
  private readonly keyLasts: number
  private faults: ReadonlyArray<Fault>
  private failedProbes: number

  constructor({ failedProbes = 0, faults = [], tool: { isKeyed, keyLasts = Infinity } }: Scenario) {
    this.keyLasts = isKeyed === true ? keyLasts + travelMillis : 0
    this.faults = faults
    this.failedProbes = failedProbes
  }

  get standing(): ReadonlyArray<Charge> {
    return this.ledger.filter(({ isRefunded }) => !isRefunded)
  }

  has(key: string): boolean {
    return this.standing.some((charge) => charge.key === key)
  }

  probe(key: string): Effect.Effect<boolean, string> {
    return Effect.suspend(() => (this.failedProbes-- > 0 ? Effect.fail("down") : Effect.succeed(this.has(key))))
  }

  repair(): void {
    this.failedProbes = 0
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
    const known = this.ledger.find((charge) => charge.key === key && Date.now() - charge.at < this.keyLasts)
    if (fault === "declines" && known === undefined) return Effect.fail(new Refusal("declined"))
    const { receipt } = known ?? this.book(key)
    return fault === "losesResponse" ? lost : Effect.succeed(receipt)
  }

  private book(key: string): Charge {
    const charge = { key, receipt: `receipt ${this.ledger.length + 1}`, at: Date.now(), isRefunded: false }
    this.ledger.push(charge)
    this.mostAtOnce = Math.max(this.mostAtOnce, this.standing.length)
    return charge
  }
}

/**
 * Tools with false contracts, each with the checks that must fail and a part of their message.
 */
import { Attempt, Commit, Contract } from "@toolscope/core"
import type { ContractTest } from "@toolscope/testing"
import * as Effect from "effect/Effect"
import {
  acting,
  type Bank,
  Closed,
  effect,
  key,
  live,
  promise,
  rest,
  type Subject,
  world
} from "./contractTestTools.ts"

export interface Liar extends Subject {
  /** The checks that fail. All others pass. */
  readonly fails: ReadonlyArray<ContractTest.Name>
  /** A part of the first message: what was seen, and what to do. */
  readonly seen: RegExp
  readonly todo: RegExp
}

const closed = { failures: { Closed: { world: (bank: Bank) => Effect.sync(() => void (bank.isOpen = false)) } } }

export const liars: { readonly [name: string]: Liar } = {
  "claims to read only, but writes": {
    tool: (bank) => effect(Contract.readOnly, bank.pay()),
    fails: ["reads"],
    seen: /without a stop, the world changed from \[\] to \[ 'payment 1' \]/,
    todo: /declare effect "additive"/
  },
  "claims to read only, but writes when it is stopped": {
    tool: (bank) =>
      effect(
        Contract.readOnly,
        Effect.onInterrupt(Effect.sleep(10), () => bank.pay())
      ),
    fails: ["reads"],
    seen: /stopped 10 ms after its start.*, the world changed from \[\] to \[ 'payment 1' \]/,
    todo: /declare effect "additive"/
  },
  "claims to mark its commits, but writes before its gate": {
    tool: (bank) =>
      effect(
        acting({ commit: "marked" }),
        Effect.andThen(
          bank.pay("early"),
          Commit.run((key) => bank.pay(key))
        )
      ),
    fails: ["gate"],
    seen: /before its first commit, the world changed from \[\] to \[ 'early' \]/,
    todo: /declare commit "atStart", or make this change inside Commit.run/
  },
  "claims to mark its commits, but writes after its gate": {
    tool: (bank) =>
      effect(
        acting({ commit: "marked" }),
        Effect.andThen(
          Commit.run((key) => bank.pay(key)),
          bank.pay("more")
        )
      ),
    fails: ["gate"],
    seen: /after one of its commits, the world changed from \[ 'contract-test' \] to \[ 'contract-test', 'more' \]/,
    todo: /inside Commit.run/
  },
  "claims to mark its commits, but has no gate": {
    tool: (bank) => effect(acting({ commit: "marked" }), bank.pay()),
    fails: ["gate"],
    seen: /without a stop, before its first commit/,
    todo: /declare commit "atStart"/
  },
  "claims to mark its commits, but writes when it is stopped": {
    tool: (bank) =>
      effect(
        acting({ commit: "marked" }),
        Effect.andThen(
          Effect.onInterrupt(Effect.sleep(10), () => bank.pay("refund")),
          Commit.run((key) => bank.pay(key))
        )
      ),
    fails: ["gate"],
    seen: /stopped 10 ms after its start.*, no commit had begun, but the world changed from \[\] to \[ 'refund' \]/,
    todo: /inside Commit.run/
  },
  "claims to mark its commits, but writes before it fails": {
    tool: (bank) =>
      effect(
        acting({ commit: "marked" }),
        Effect.suspend(() => (bank.isOpen ? Commit.run(bank.pay) : Effect.andThen(bank.pay("fee"), new Closed())))
      ),
    options: closed,
    fails: ["gate"],
    seen: /when it failed with Closed, before its first commit, the world changed from \[\] to \[ 'fee' \]/,
    todo: /inside Commit.run/
  },
  "has a probe that denies its second change": {
    tool: (bank) => {
      const lost = (key: string) => Effect.andThen(bank.pay(key), () => (bank.isOpen ? Effect.void : new Closed()))
      const second = Commit.run(lost, { probe: () => Effect.succeed(false) })
      return effect(acting({ commit: "marked" }), Effect.andThen(Commit.run(bank.pay), second))
    },
    options: closed,
    fails: ["truth"],
    seen: /when it failed with Closed, its probe answered no, but the world changed from \[ 'contract-test' \]/,
    todo: /look for the key/
  },
  "claims to repeat under its key, but puts the number of the attempt into it": {
    tool: (bank) =>
      effect(
        acting({ repeat: "keyed" }),
        Effect.flatMap(Attempt.current, ({ attempt, idempotencyKey }) => bank.pay(`${idempotencyKey} ${attempt}`))
      ),
    fails: ["repeat"],
    seen: /the world is \[ 'contract-test 1', 'contract-test 2' \]/,
    todo: /send the idempotency key/
  },
  "claims to repeat under its key, but recognises it only in a retry": {
    tool: (bank) =>
      effect(
        acting({ repeat: "keyed" }),
        Effect.flatMap(Attempt.current, ({ attempt }) =>
          attempt > 1 && bank.payments.size > 0 ? Effect.void : bank.pay()
        )
      ),
    fails: ["repeat"],
    seen: /the world is \[ 'payment 1', 'payment 2' \]/,
    todo: /send the idempotency key/
  },
  "claims to be idempotent, but pays again soon after its repetition": {
    tool: (bank) =>
      effect(
        Contract.idempotent,
        Effect.suspend(() => (bank.payments.size === 0 ? bank.pay() : Effect.forkDetach(Effect.delay(bank.pay(), 15))))
      ),
    fails: ["repeat"],
    seen: /the world is \[ 'payment 1', 'payment 2' \]/,
    todo: /declare repeat "keyed"/
  },
  "claims that an error rules out an effect, but has written": {
    tool: (bank) =>
      effect(
        acting({ failure: { Closed: "nothing" } }),
        Effect.andThen(bank.pay(), () => (bank.isOpen ? Effect.void : Effect.fail(new Closed())))
      ),
    options: closed,
    fails: ["failure"],
    seen: /it failed with Closed, but the world changed from \[\]/,
    todo: /declare "maybe" for Closed/
  },
  "reports after a stop that nothing happened, but has written": {
    tool: (bank) =>
      effect(
        acting({ failure: "nothing", interruption: "never" }),
        Effect.andThen(
          bank.pay(),
          Effect.flatMap(Attempt.current, ({ stopping }) =>
            Effect.andThen(Effect.sleep(10), () => (stopping() === undefined ? Effect.void : Effect.fail(new Closed())))
          )
        )
      ),
    options: { failures: { Closed: {} } },
    fails: ["truth", "failure"],
    seen: /it failed with Closed and was reported as Cancelled, but the world changed from \[\]/,
    todo: /declare "maybe" for Closed/
  },
  "claims that the same parameters lead to the same state, but adds a payment each time": {
    tool: (bank) => effect(Contract.idempotent, bank.pay()),
    fails: ["repeat"],
    seen: /without a stop, then run again with the same parameters: the world is \[ 'payment 1', 'payment 2' \]/,
    todo: /declare repeat "keyed" if the service recognises the key, otherwise "never"/
  },
  "claims to be safe under one key, but does not pass the key on": {
    tool: (bank) => effect(acting({ repeat: "keyed" }), bank.pay()),
    fails: ["repeat"],
    seen: /run again with the same key: the world is \[ 'payment 1', 'payment 2' \]/,
    todo: /declare repeat "never", or send the idempotency key/
  },
  "claims to be repeatable, but leaves a lock behind when it is stopped": {
    tool: (bank) =>
      effect(
        Contract.idempotent,
        Effect.suspend(() => {
          if (!bank.isOpen) return Effect.fail(new Closed())
          bank.isOpen = false
          return Effect.andThen(Effect.sleep(10), () => {
            bank.isOpen = true
            return bank.pay("the one")
          })
        })
      ),
    fails: ["repeat"],
    seen: /stopped 10 ms after its start.*, then run again with the same parameters \(it ended as Failed \(Closed/,
    todo: /make sure that the same parameters lead to the same state/
  },
  "claims to be interruptible anywhere, but ignores the interruption": {
    tool: (bank) => effect(acting(), Effect.uninterruptible(Effect.andThen(Effect.sleep("5 seconds"), bank.pay()))),
    options: { within: "500 millis" },
    fails: ["interruption", "aftermath"],
    seen: /it had not ended 500 ms after the signal/,
    todo: /shorten uninterruptible regions/
  },
  "is a promise that ignores its signal": {
    tool: (bank) =>
      promise(acting(), async () => {
        await rest(60)
        bank.payments.set("paid", 1)
      }),
    options: { ...live, within: 5, settle: 100 },
    fails: ["interruption", "aftermath"],
    seen: /it had not ended 5 ms after the signal/,
    todo: /pass the signal/
  },
  "is never interrupted, but takes longer than the drain allows": {
    tool: (bank) => effect(acting({ interruption: "never" }), bank.pay(), { after: 3_000 }),
    fails: ["interruption"],
    seen: /it had not ended 2000 ms after the signal/,
    todo: /make the tool faster, or allow more time/
  },
  "has an undo that does nothing": {
    tool: (bank) => effect(acting({ compensate: () => Effect.void }), bank.pay()),
    fails: ["undo"],
    seen: /after a success, its undo succeeded, but the world changed from \[\] to \[ 'payment 1' \]/,
    todo: /remove compensate, or make it find the change by its key/
  },
  "has an undo that needs the answer": {
    tool: (bank) =>
      effect(
        acting({
          compensate: ({ key, value }) => (value._tag === "Some" ? bank.undo({ key }) : Effect.void)
        }),
        Effect.flatMap(key, bank.pay)
      ),
    fails: ["undo"],
    seen: /stopped 10 ms after its start.*its undo succeeded, but the world changed from \[\]/,
    todo: /by its key/
  },
  "has an undo that fails if nothing happened": {
    tool: (bank) =>
      effect(
        acting({
          compensate: ({ key }) => (bank.payments.delete(key) ? Effect.void : Effect.fail(new Error("no such payment")))
        }),
        Effect.flatMap(key, bank.pay)
      ),
    fails: ["undoOfNothing"],
    seen: /for a key that was never used, its undo failed: no such payment/,
    todo: /make compensate succeed without doing anything/
  },
  "has commits whose undo fails if nothing happened": {
    tool: (bank) =>
      effect(
        Contract.compensable({ compensate: "atCommit" }),
        Commit.run((key) => (bank.isOpen ? bank.pay(key) : Effect.fail(new Closed())), {
          compensate: ({ key }) => (bank.payments.delete(key) ? Effect.void : Effect.fail(new Error("no such payment")))
        })
      ),
    options: closed,
    fails: ["undoOfNothing"],
    seen: /after Closed, its undo failed: no such payment/,
    todo: /make compensate succeed/
  },
  "has an undo that also removes the effects of others": {
    tool: (bank) => effect(acting({ compensate: () => Effect.sync(() => bank.payments.clear()) }), bank.pay()),
    options: { world: { ...world, make: Effect.tap(world.make, (bank) => bank.pay("of another")) } },
    fails: ["undo", "undoOfNothing"],
    seen: /after a success, its undo succeeded, but the world changed from \[ 'of another' \] to \[\]/,
    todo: /make it find the change by its key/
  },
  "claims that its world refuses an effect after the undo, which is not true": {
    tool: (bank) => effect(acting({ compensate: bank.undo }), Effect.flatMap(key, bank.pay)),
    options: { world: { ...world, refusesAfterUndo: true } },
    fails: ["undoFirst"],
    seen: /after an undo of nothing, a call with the same key arrived/,
    todo: /make the undo store its key/
  },
  "has a probe that always says yes": {
    tool: (bank) => effect(acting({ probe: () => Effect.succeed(true) }), bank.pay()),
    fails: ["probe"],
    seen: /for a key that was never used, it answers yes, but no is right/,
    todo: /look for the key/
  },
  "has a probe that always says no": {
    tool: (bank) => effect(acting({ probe: () => Effect.succeed(false) }), bank.pay()),
    fails: ["probe"],
    seen: /after a success, it answers no, but yes is right/,
    todo: /look for the key/
  },
  "has a probe that says yes as soon as a payment was requested": {
    tool: (bank) =>
      effect(
        acting({ probe: ({ key }) => Effect.sync(() => bank.undone.has(key)) }),
        Effect.flatMap(key, (key) => {
          bank.undone.add(key)
          return Effect.andThen(Effect.sleep(10), bank.pay(key))
        })
      ),
    fails: ["probe"],
    seen: /stopped 10 ms after its start.*, it answers yes, but no is right/,
    todo: /look for the key/
  },
  "detaches a fiber that writes after its end": {
    tool: (bank) => effect(acting(), Effect.forkDetach(Effect.andThen(Effect.sleep(100), bank.pay()))),
    fails: ["aftermath"],
    seen: /without a stop, within 10000 ms after its end, the world changed from \[\] to \[ 'payment 1' \]/,
    todo: /wait for everything that the tool starts/
  },
  "is a promise that leaves a callback behind, which writes after its end": {
    tool: (bank) =>
      promise(Contract.irreversible, async ({ signal }) => {
        await rest(5, signal)
        setTimeout(() => bank.payments.set("paid", 1), 40)
      }),
    options: { ...live, settle: 80 },
    fails: ["aftermath"],
    seen: /within 80 ms after its end, the world changed from \[\] to \[ 'paid' \]/,
    todo: /no contract covers detached work/
  },
  "has a finalizer that throws": {
    tool: () =>
      effect(
        Contract.readOnly,
        Effect.addFinalizer(() => Effect.die(new Error("the lock was gone"))) as Effect.Effect<void>
      ),
    fails: ["cleanup"],
    seen: /without a stop, its cleanup failed: .*the lock was gone/,
    todo: /handle errors inside the finalizers/
  },
  "dies when it is stopped": {
    tool: () =>
      effect(
        Contract.readOnly,
        Effect.onInterrupt(Effect.sleep(10), () => Effect.die(new Error("there was nothing to close")))
      ),
    fails: ["cleanup"],
    seen: /stopped 10 ms after its start.*there was nothing to close/,
    todo: /handle errors inside the finalizers/
  },
  "has a finalizer that hangs": {
    tool: () => effect(Contract.readOnly, Effect.addFinalizer(() => Effect.never) as Effect.Effect<void>, { after: 0 }),
    fails: ["interruption", "cleanup"],
    seen: /it had not ended 1000 ms after the signal/,
    todo: /and finalizers/
  },
  "claims to change the world, but does not": {
    tool: () => effect(acting(), Effect.void),
    fails: ["truth"],
    seen: /it ended as Succeeded, effect committed, but the world did not change: \[\]/,
    todo: /declare effect "none" if the tool only reads/
  },
  "claims to read only, but uses a gate": {
    tool: (bank) => effect(Contract.readOnly, Commit.run(bank.pay())),
    fails: ["success"],
    seen: /Failed \(ContractViolation: .*correct the contract\)/,
    todo: /follow the message/
  },
  "claims to commit at start, but uses a gate": {
    tool: (bank) => effect(acting(), Commit.run(bank.pay())),
    fails: ["success"],
    seen: /the contract says commit "atStart": set commit to "marked"/,
    todo: /follow the message/
  }
}

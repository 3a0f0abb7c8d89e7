/**
 * The plans of the matrix. Each has an animal under a policy, beside a call (the *trigger*) that ends on request and so makes the policy stop
 * the animal.
 */
import { Plan } from "@toolscope/core"
import * as ContractRules from "@toolscope/core/internal/shared/contractRules"
import * as Zoo from "@toolscope/testing/Zoo"

export type AnyPlan = Plan.Plan<unknown, unknown>

/** The parts from which a plan is built. */
export interface Parts {
  readonly animal: AnyPlan
  /** The animal with this timeout, in milliseconds. */
  readonly timed: (timeout: number) => AnyPlan
  /** Triggers that end with an answer or with a failure. */
  readonly answers: AnyPlan
  readonly fails: AnyPlan
  /** Milliseconds after which the plan itself stops the animal. */
  readonly at: number
}

export interface Shape {
  readonly plan: (parts: Parts) => AnyPlan
  /** How the plan stops the animal: because a sibling ends, or because a timer elapses. */
  readonly by: "sibling" | "time" | "nothing"
  /** Set if the plan may have to undo the animal's effects. */
  readonly undoes?: true
  /** True if the animal must wait when there is only one permit. */
  readonly waits: boolean
}

const ok = Plan.call(Zoo.tools.reads, { after: 5, then: "answer" })

/** Commits before the animal does, so it is undone after it. */
const before = Plan.call(Zoo.tools.undoable, { after: 5, then: "commit" })

export const shapes = {
  call: { plan: ({ animal }) => animal, by: "nothing", waits: false },
  all: { plan: ({ animal, fails }) => Plan.all({ fails, animal }), by: "sibling", waits: true },
  advisory: {
    plan: ({ animal, answers }) => Plan.all({ answers, animal: Plan.advisory(animal, { grace: 10 }) }),
    by: "sibling",
    waits: true
  },
  quorum: { plan: ({ animal, answers }) => Plan.quorum(1, { answers, animal }), by: "sibling", waits: true },
  "quorum, surplus undone": {
    plan: ({ animal, answers }) => Plan.quorum(1, { answers, animal }, { surplus: "undo" }),
    by: "sibling",
    undoes: true,
    waits: true
  },
  "quorum with atLeast, under a deadline": {
    plan: ({ animal, at }) => Plan.deadline(Plan.quorum(2, { ok, animal }, { atLeast: 1 }), at),
    by: "time",
    waits: true
  },
  "first success": {
    plan: ({ animal, answers }) => Plan.firstSuccess({ answers, animal }),
    by: "sibling",
    undoes: true,
    waits: true
  },
  "first success, one after the other": {
    plan: ({ animal, fails }) =>
      Plan.firstSuccess({ first: Plan.all({ fails, before, animal }), second: ok }, { stagger: "infinity" }),
    by: "sibling",
    waits: true
  },
  settled: {
    plan: ({ animal, fails }) => Plan.all({ fails, animal: Plan.settled(animal) }),
    by: "sibling",
    waits: true
  },
  atomic: {
    plan: ({ animal, fails }) => Plan.atomic(Plan.all({ fails, before, animal })),
    by: "sibling",
    undoes: true,
    waits: true
  },
  "atomic in an atomic": {
    plan: ({ animal, fails }) => Plan.atomic(Plan.all({ fails, before, animal: Plan.settled(Plan.atomic(animal)) })),
    by: "sibling",
    undoes: true,
    waits: true
  },
  timeout: { plan: ({ at, timed }) => timed(at), by: "time", waits: false },
  "timeout in an atomic": {
    plan: ({ at, timed }) => Plan.atomic(timed(at)),
    by: "time",
    undoes: true,
    waits: false
  },
  deadline: {
    plan: ({ animal, answers, at }) => Plan.deadline(Plan.all({ answers, animal }), at),
    by: "time",
    waits: true
  },
  "deadline in an atomic": {
    plan: ({ animal, at }) => Plan.atomic(Plan.all({ animal: Plan.deadline(animal, at), ok })),
    by: "time",
    undoes: true,
    waits: false
  }
} as const satisfies { readonly [name: string]: Shape }

export type ShapeName = keyof typeof shapes

/** A plan that may have to undo an effect is refused if that is impossible. */
export const isAllowed = ({ undoes }: Shape, { tool }: Zoo.Animal): boolean =>
  undoes === undefined || ContractRules.canUndo(Zoo.tools[tool].contract)

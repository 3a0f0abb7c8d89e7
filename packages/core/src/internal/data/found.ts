/** The answer of a probe that supplies a call's lost result. It is truthy, so code that expects a boolean reads a yes. */
import { hasProperty } from "effect/Predicate"
import { type Attachment, makeAttachment } from "./attachment.ts"

const TypeId = "~@toolscope/core/Found"

/** The shape of the public `Contract.Found`, which this lower module cannot import. */
export interface Found<out A> {
  readonly [TypeId]: true
  readonly value: A
}

export const makeFound = <A>(value: A): Found<A> => ({ [TypeId]: true, value })

/** Avoids `instanceof`, because the tool and the run may come from two copies of this package. */
export const isFound = (answer: unknown): answer is Found<unknown> => hasProperty(answer, TypeId)

/** The answer of a probe whose tool returns `A`. Without such a type, a probe returns only a boolean. */
export type ProbeResult<A> = boolean | ([A] extends [never] ? never : Found<A>)

/** The clause that explains why a tool that marks its commits cannot use `Contract.found`, and what to do. */
export const gateRefusesFoundAdvice =
  'with commit "marked", a probe answers for one commit and not for the call: return true, or remove Commit.run and that setting'

/** The outcomes whose value a probe has supplied in this process. An adapter has no output of its framework for these. */
export const foundOutcomes: Attachment<object, true> = makeAttachment()

/**
 * Rules that must hold after every step of the core, independent of what happened before. The reference model (meaning.ts) checks more, but
 * could share a mistake with the core. These rules are short enough to verify by reading.
 */
import * as Decision from "@toolscope/core/internal/shared/decision"
import type { Orders } from "./orders.ts"
import { deeds, isChosenFrom } from "./words.ts"
import type { World } from "./world.ts"

/** The decisions before a step. */
export type Before = ReadonlyArray<Decision.Decision | undefined>

export const before = (state: Decision.State, program: Decision.Program): Before =>
  program.nodes.map((_, i) => Decision.decision(state, i))

type Complain = (message: string) => void

export const check = (
  program: Decision.Program,
  state: Decision.State,
  was: Before,
  asked: Orders,
  world: World,
  complain: Complain
): void => {
  const { nodes } = program
  let live = 0
  let queued = false
  let asking = false
  let undoing = false
  if (!asked.isInOrder()) complain(`the commands are in the wrong order: ${asked.text()}`)
  if (!asked.stopsFollow((cause) => isDecisive(program, state, was, cause)))
    complain(`a stop came before the decision that causes it: ${asked.text()}`)
  for (let i = 0; i < nodes.length; i++) {
    const decision = Decision.decision(state, i)
    const { parent, policy } = nodes[i]!
    if (was[i] !== undefined && decision !== was[i]) complain(`node ${i} changed from ${was[i]} to ${decision}`)
    if (decision === undefined && parent !== -1 && Decision.decision(state, parent) !== undefined)
      complain(`node ${i} is undecided, but its parent has decided`)
    if (policy === "call") {
      const phase = Decision.phase(state, i)
      if (phase === "running" || phase === "stopping") live++
      if (phase === "queued" || phase === "returning") queued = true
      if (phase === "waiting" || phase === "returning" || phase === "leaving") asking = true
      if (decision !== undefined && goesOn(phase)) complain(`call ${i} is decided (${decision}), but still ${phase}`)
    } else if (decision !== "stopped" && decision !== "skipped") checkNode(program, state, i, decision, complain)
    if (policy === "firstSuccess" && decision === undefined) checkRace(program, state, i, world, complain)
    if (world.isScope[i]! && Decision.isDiscarded(state, i)) checkDiscarded(program, state, i, asked, world, complain)
    if (world.isScope[i]! && world.isUndoing(i)) undoing = true
  }
  checkUndos(program, state, asked, world, complain)
  if (live !== Decision.live(state)) complain(`${live} attempts run, but the core counts ${Decision.live(state)}`)
  if (live > program.concurrency) complain(`${live} attempts run, but the limit is ${program.concurrency}`)
  if (queued && live < program.concurrency) complain("a call waits, although a permit is free")
  const isClosed = Decision.isClosed(state)
  if (isClosed !== (live === 0 && !asking && !undoing && Decision.decision(state, 0) !== undefined))
    complain(
      "the run must be closed exactly when the root has decided, and nothing runs, waits for a person or is being undone"
    )
  if (isClosed)
    for (let i = 0; i < nodes.length; i++)
      if (Decision.isProvisional(state, i)) complain(`the run is closed, but the effect of ${i} is still provisional`)
}

const goesOn = (phase: Decision.Phase): boolean =>
  phase === "queued" || phase === "running" || phase === "backoff" || phase === "waiting" || phase === "returning"

/** In a discarded scope nothing starts any more. At the end of a step, everything that can be undone at once is being undone. */
const checkDiscarded = (
  { nodes }: Decision.Program,
  state: Decision.State,
  scope: number,
  asked: Orders,
  world: World,
  complain: Complain
): void => {
  let atRest = true
  let left = false
  for (let i = scope; i < scope + nodes[scope]!.size; i++) {
    if (nodes[i]!.policy !== "call") continue
    const phase = Decision.phase(state, i)
    if (phase === "stopping" || phase === "leaving") atRest = false
    else if (phase !== "ended" && phase !== "skipped")
      complain(`call ${i} is ${phase}, although scope ${scope} is discarded`)
    if (world.did[i] === deeds.undoable && world.undoneWith[i] === 0) left = true
  }
  for (const call of asked.starts())
    if (call >= scope && call < scope + nodes[scope]!.size)
      complain(`call ${call} starts, although scope ${scope} is discarded`)
  if (atRest && left)
    complain(`scope ${scope} is discarded and nothing in it runs, but a part of it is not being undone`)
}

/** A scope is undone only if it is discarded and nothing in it runs, as a whole, and once. */
const checkUndos = (
  { nodes }: Decision.Program,
  state: Decision.State,
  asked: Orders,
  world: World,
  complain: Complain
): void => {
  for (const scope of world.vain) complain(`scope ${scope} is undone, although nothing is left to undo`)
  for (const scope of asked.undos()) {
    const { parent, policy, size } = nodes[scope]!
    if (!Decision.isDiscarded(state, scope)) complain(`scope ${scope} is undone, but was not discarded`)
    if (Decision.decision(state, scope) === "succeeded" && !(policy === "atomic" && world.isAbandoned)) {
      const isDropped = isChosenFrom(nodes[parent]) && !Decision.isCounted(state, scope)
      if (!isDropped || Decision.decision(state, parent) === undefined)
        complain(`${policy} ${scope} has succeeded, but is undone`)
    }
    for (let i = scope; i < scope + size; i++) {
      const phase = nodes[i]!.policy === "call" ? Decision.phase(state, i) : "ended"
      if (phase !== "ended" && phase !== "skipped")
        complain(`scope ${scope} is undone, but call ${i} in it is ${phase}`)
    }
  }
}

/**
 * While a race is undecided, the effects of its failed children can be undone. With an infinite stagger, they have been undone before the next
 * child starts.
 */
const checkRace = (
  { nodes }: Decision.Program,
  state: Decision.State,
  race: number,
  world: World,
  complain: Complain
): void => {
  const { children, stagger } = nodes[race]!
  let busy = 0
  for (const child of children) {
    let isBusy = Decision.isActive(state, child)
    for (let i = child; i < child + nodes[child]!.size; i++) {
      if (nodes[i]!.policy !== "call") continue
      const phase = Decision.phase(state, i)
      if (world.did[i] === deeds.stuck && isBad(Decision.decision(state, child)))
        complain(`race ${race} continues, but the effect of call ${i} cannot be undone`)
      if (phase === "stopping" || phase === "leaving" || world.did[i] === deeds.undoable) isBusy = true
    }
    if (isBusy) busy++
  }
  if (stagger === "infinite" && busy > 1) complain(`race ${race} continues, but the previous child has not been undone`)
}

/** Progress: until the run is closed, something can happen even without a stop from above. */
export const canGoOn = (slots: ReadonlyArray<ReadonlyArray<Decision.Event>>): boolean =>
  slots.some((options) => options.some(({ type }) => type !== "stop" && type !== "stopCall" && type !== "abandoned"))

/** True for a node that its children or its grace decided in this step. A deadline stops calls before its nodes decide. */
const isDecisive = (program: Decision.Program, state: Decision.State, was: Before, cause: number): boolean =>
  cause >= 0 &&
  program.nodes[cause]!.policy !== "call" &&
  program.nodes[cause]!.policy !== "deadline" &&
  was[cause] === undefined &&
  Decision.decision(state, cause) !== undefined

const isBad = (d: Decision.Decision | undefined): boolean => d === "failed" || d === "skipped"

/** The rule of a policy, expressed through the decisions of its children. */
const checkNode = (
  program: Decision.Program,
  state: Decision.State,
  node: number,
  decision: Decision.Decision | undefined,
  complain: Complain
): void => {
  if (decision === undefined && !Decision.isActive(state, node)) return
  const { children, need, atLeast = need, policy, stagger } = program.nodes[node]!
  const wrong = (what: string) => complain(`${policy} ${node} is ${decision ?? "undecided"}: ${what}`)
  let good = 0
  let bad = 0
  let open = 0
  let active = 0
  for (const child of children) {
    const d = Decision.decision(state, child)
    if (d === undefined) open++
    else if (d === "succeeded" || d === "some" || d === "none") good++
    else if (isBad(d)) bad++
    if (Decision.isActive(state, child)) active++
  }
  switch (policy) {
    case "all":
      if (decision === undefined && bad > 0) wrong("an essential child has failed")
      if (decision === undefined && open === 0) wrong("all children are done")
      if (decision === "succeeded" && good < children.length) wrong("not all children are done")
      if (decision === "failed" && bad === 0) wrong("no essential child has failed")
      return
    case "quorum": {
      // successes that disagree can only make this smaller
      if (decision === undefined && good + open < atLeast) wrong("it can no longer be reached")
      if (program.nodes[node]!.agree) {
        if (decision === "succeeded" && good < need) wrong("too few have succeeded")
        return
      }
      if (decision === undefined && good >= need) wrong("enough have succeeded")
      if (decision === undefined && open === 0) wrong("all children are done")
      if (decision === "succeeded" && good < atLeast) wrong("too few have succeeded")
      if (decision === "succeeded" && good < need && good + bad < children.length) wrong("more could still succeed")
      if (decision === "failed" && children.length - bad >= atLeast) wrong("it could still be reached")
      return
    }
    case "firstSuccess":
      if (decision === undefined && good > 0) wrong("one has succeeded")
      if (decision === undefined && bad === children.length) wrong("all have failed")
      if (decision === undefined && stagger === "timed" && active === 0) wrong("the next was not started")
      if (decision === undefined && stagger === "infinite" && active > 1) wrong("two children run at the same time")
      if (decision === "succeeded" && good === 0) wrong("none has succeeded")
      if (decision === "failed" && (good > 0 || bad === 0)) wrong("one has succeeded, or none has failed")
      return
    case "advisory":
    case "settled":
    case "atomic":
    case "deadline": {
      const child = Decision.decision(state, children[0]!)
      if (decision === undefined && open === 0) wrong("its child is decided")
      if (decision === undefined) return
      if (policy === "settled" && decision !== "succeeded") wrong("it never fails")
      if ((policy === "deadline" || policy === "atomic") && decision !== child) wrong(`its child is ${child}`)
      if (policy === "advisory" && decision !== "none" && (decision !== "some" || child !== "succeeded"))
        wrong(`its child is ${child}`)
    }
  }
}

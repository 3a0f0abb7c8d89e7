/**
 * Generates plans in the plan format that are always valid: an advisory stands directly under `all`; calls that may have to be undone can be
 * undone or only read (in an `atomic`, in a `firstSuccess` that overlaps, under a quorum that undoes its surplus); retries appear only where the
 * contract can allow them; a quorum needs no more successes than it has children, unless it has `atLeast`; and nothing is settled below a node whose values must agree.
 */
import { type Contract } from "@toolscope/core"
import * as ContractRules from "@toolscope/core/internal/shared/contractRules"
import * as Arbitrary from "effect/Arbitrary"
import type * as Schema from "effect/Schema"
import { delayMillis, honestScripts } from "./behaviours.ts"
import { uniformIndex, intBetween, presentOnceIn, objectOf, oneOf } from "./choose.ts"

/** A node of the plan format. */
export type Node = { readonly [key: string]: Schema.Json }

/** A tool that plans may call. Its parameters define its behaviour. */
export interface CallableTool {
  readonly name: string
  readonly contract: Contract.Contract
  /** The kind of its handler. */
  readonly drives: "effect" | "promise"
  /** Parameters for a call. Default: a behaviour that keeps the contract. */
  readonly params?: Arbitrary.Arbitrary<Schema.Json>
  /** Changes generated parameters. */
  readonly transformParams?: (params: Schema.Json) => Arbitrary.Arbitrary<Schema.Json>
}

export interface Bounds {
  /** The most policies above a call. */
  readonly depth: number
  /** The most children of a policy. */
  readonly width: number
}

interface Position {
  /** The most policies that may still follow below. */
  readonly depth: number
  /** True if the calls run beside rivals or may have to be undone. */
  readonly mustBeUndoable: boolean
}

export const planNodes = (tools: ReadonlyArray<CallableTool>, { depth, width }: Bounds): Arbitrary.Arbitrary<Node> => {
  const nodesByPosition = new Map<string, Arbitrary.Arbitrary<Node>>()
  const callsByTool = new Map(tools.map((tool) => [tool, callNodes(tool)]))
  const undoableTools = tools.filter(({ contract }) => ContractRules.canUndo(contract))

  const node = (position: Position): Arbitrary.Arbitrary<Node> => {
    const key = `${position.depth} ${position.mustBeUndoable}`
    let arbitrary = nodesByPosition.get(key)
    if (arbitrary === undefined) nodesByPosition.set(key, (arbitrary = makeNodes(position)))
    return arbitrary
  }
  const makeNodes = (position: Position): Arbitrary.Arbitrary<Node> => {
    const usableCalls = (position.mustBeUndoable ? undoableTools : tools).map((tool) => callsByTool.get(tool)!)
    const singleCall = oneOf(usableCalls[0]!, ...usableCalls.slice(1))
    if (position.depth === 0) return singleCall
    const childPosition = { ...position, depth: position.depth - 1 }
    const childNodes = node(childPosition)
    const firstSuccessNodes = oneOf(
      sequentialFirstSuccess(childNodes),
      overlappingFirstSuccess(childPosition, childNodes)
    )
    const undoableChildNodes =
      undoableTools.length === 0 ? childNodes : node({ ...childPosition, mustBeUndoable: true })
    const policies = [
      allNodes(childNodes),
      allNodes(childNodes),
      quorumNodes(childNodes),
      firstSuccessNodes,
      settledOrDeadlineNodes(childNodes),
      ...(undoableTools.length === 0
        ? []
        : [atomicNodes(undoableChildNodes), quorumsThatUndoSurplus(undoableChildNodes)])
    ]
    // the root is seldom a single call, and a deeper node more often
    return position.depth === depth
      ? oneOf(singleCall, ...policies, ...policies)
      : oneOf(singleCall, singleCall, ...policies)
  }
  // Draw a minimum length first, because Effect's own lists are too often empty or full. The children get the ids a, b, c and so on.
  const childLists = (of: Arbitrary.Arbitrary<Node>, minLength: number) =>
    Arbitrary.map(
      Arbitrary.flatMap(uniformIndex(3 * (width - minLength) + 1), (n) =>
        Arbitrary.array(of, { minLength: minLength + Math.ceil(n / 3), maxLength: width })
      ),
      (list) => list.map((child, i) => ({ id: String.fromCharCode("a".charCodeAt(0) + i), ...child }))
    )

  const allNodes = (childNodes: Arbitrary.Arbitrary<Node>): Arbitrary.Arbitrary<Node> => {
    const advisory = objectOf({
      advisory: childNodes,
      grace: presentOnceIn(2, delayMillis)
    }) as Arbitrary.Arbitrary<Node>
    return Arbitrary.map(childLists(oneOf(childNodes, childNodes, advisory), 0), (list): Node => ({ all: list }))
  }
  // Ask for agreement only if no child contains a `settled` node. Its outcomes are final only when
  // the fan-out closes, so values that contain them cannot agree earlier.
  const mayAgree = (of: ReadonlyArray<Node>): boolean => !JSON.stringify(of).includes('"settled":')
  const quorumNodes = (childNodes: Arbitrary.Arbitrary<Node>): Arbitrary.Arbitrary<Node> =>
    Arbitrary.map(
      Arbitrary.all([
        childLists(childNodes, 1),
        uniformIndex(width),
        presentOnceIn(3, Arbitrary.Constant(true)),
        presentOnceIn(3, uniformIndex(width))
      ]),
      ([of, quorumRoll, agree, atLeastRoll]): Node => {
        const quorum = 1 + (quorumRoll % of.length)
        if (agree === true && mayAgree(of)) return { quorum, of, agree }
        if (atLeastRoll === undefined) return { quorum, of }
        return { quorum: quorum + 1, of, atLeast: atLeastRoll % (quorum + 1) }
      }
    )
  const quorumsThatUndoSurplus = (childNodes: Arbitrary.Arbitrary<Node>): Arbitrary.Arbitrary<Node> =>
    Arbitrary.map(quorumNodes(childNodes), (node): Node => ({ ...node, surplus: "undo" }))
  const atomicNodes = (childNodes: Arbitrary.Arbitrary<Node>): Arbitrary.Arbitrary<Node> =>
    Arbitrary.map(childNodes, (node): Node => ({ atomic: node }))
  const sequentialFirstSuccess = (childNodes: Arbitrary.Arbitrary<Node>): Arbitrary.Arbitrary<Node> =>
    Arbitrary.map(childLists(childNodes, 1), (list): Node => ({ firstSuccess: list, stagger: "infinity" }))
  const overlappingFirstSuccess = (
    childPosition: Position,
    childNodes: Arbitrary.Arbitrary<Node>
  ): Arbitrary.Arbitrary<Node> =>
    undoableTools.length === 0
      ? sequentialFirstSuccess(childNodes)
      : Arbitrary.map(
          Arbitrary.all([
            childLists(node({ ...childPosition, mustBeUndoable: true }), 1),
            presentOnceIn(2, delayMillis)
          ]),
          ([list, stagger]): Node => ({
            firstSuccess: list,
            ...(stagger === undefined ? {} : { stagger })
          })
        )
  const settledOrDeadlineNodes = (childNodes: Arbitrary.Arbitrary<Node>): Arbitrary.Arbitrary<Node> =>
    oneOf<Node>(
      Arbitrary.map(childNodes, (node): Node => ({ settled: node })),
      Arbitrary.map(Arbitrary.all([delayMillis, childNodes]), ([deadline, of]): Node => ({ deadline, of }))
    )
  return node({ depth, mustBeUndoable: false })
}

const callNodes = ({ transformParams, contract, drives, name, params }: CallableTool): Arbitrary.Arbitrary<Node> => {
  const canRetry = ContractRules.canRetry(contract)
  const baseParams =
    params ?? (honestScripts(contract, drives, canRetry) as unknown as Arbitrary.Arbitrary<Schema.Json>)
  return objectOf({
    call: Arbitrary.Constant(name),
    params: transformParams === undefined ? baseParams : Arbitrary.flatMap(baseParams, transformParams),
    timeout: presentOnceIn(
      4,
      Arbitrary.map(uniformIndex(6), (n) => 10 + 10 * n)
    ),
    retry: canRetry ? presentOnceIn(3, intBetween(1, 2)) : Arbitrary.Constant(undefined)
  }) as Arbitrary.Arbitrary<unknown> as Arbitrary.Arbitrary<Node>
}

/**
 * The two forms of a plan: the tree that its author builds, and the compiled arrays that the decision core and the
 * engine read. Also names runs, effects and child runs.
 */
import type * as Duration from "effect/Duration"
import type { Equivalence } from "effect/Equivalence"
import type { Amounts } from "../../Budget.ts"
import * as Contract from "../../Contract.ts"
import type { Policy, ProgramNode } from "../../Decision.ts"
import type * as Tool from "../../Tool.ts"

export interface CallOptions {
  readonly timeout?: Duration.Input
  readonly totalTimeout?: Duration.Input
  readonly retry?: Tool.Retry<never>
  readonly idempotencyKey?: string
  /** The call only stores a result, as `Session.step` does. It needs no approval, and no budget counts it. */
  readonly isStep?: true
}

export interface CallNode {
  readonly policy: "call"
  readonly tool: Tool.Any
  readonly params: unknown
  /** Whether the parameters are JSON that must still be decoded. */
  readonly encoded: boolean
  /** Whether the call is an inline Effect, which a document cannot hold. */
  readonly inline: boolean
  readonly options: CallOptions
}

export interface Group {
  readonly children: ReadonlyArray<Node>
  /** The keys of a record, parallel to `children`. An array has none: it numbers its children. The result has the same shape. */
  readonly ids: ReadonlyArray<string> | undefined
  /** Why the collection of children is invalid, if it is. */
  readonly wrong?: string
}

/** Settings have the names that they have in a plan document. */
export type Node =
  | CallNode
  | ({ readonly policy: "all" } & Group)
  | (Group & {
      readonly policy: "quorum"
      readonly quorum: number
      /** `"custom"` stands for a function in a plan that was read from the log. */
      readonly agree?: true | Equivalence<never> | "custom"
      readonly surplus?: "keep" | "undo"
    })
  | (Group & { readonly policy: "firstSuccess"; readonly stagger?: Duration.Input | "infinity" })
  | { readonly policy: "advisory"; readonly node: Node; readonly grace?: Duration.Input }
  | { readonly policy: "settled"; readonly node: Node }
  | { readonly policy: "atomic"; readonly node: Node }
  | { readonly policy: "deadline"; readonly node: Node; readonly deadline: Duration.Input }
  /** A part of a document that could not be read. Its faults have been reported. */
  | { readonly policy: "faulty" }

export const childrenOf = (node: Node): ReadonlyArray<Node> =>
  "children" in node ? node.children : "node" in node ? [node.node] : []

export const idOf = ({ ids }: Group, child: number): string => (ids === undefined ? String(child) : ids[child]!)

/** The path of a child. Wrappers add nothing to it. */
const pathOf = (node: Node, path: string, child: number): string =>
  "children" in node ? `${path}/${idOf(node, child)}` : path

/** The key of a plan document that holds the children of a node. */
export const keyBelow = {
  call: undefined,
  faulty: undefined,
  all: "all",
  quorum: "of",
  firstSuccess: "firstSuccess",
  advisory: "advisory",
  settled: "settled",
  atomic: "atomic",
  deadline: "of"
} as const satisfies { readonly [P in Node["policy"]]: string | undefined }

/** The JSON Pointer of a child, relative to the node. */
export const tokensOf = (node: Node, child: number): string =>
  `/${keyBelow[node.policy]}${"children" in node ? `/${child}` : ""}`

export interface Place {
  /** JSON Pointer into the plan, as in `NodeReport.node`. */
  readonly node: string
  /** Path, as in `CallReport.id`. */
  readonly id: string
  readonly policy: Policy
  /** The tool, if the node is a call. */
  readonly tool?: Tool.Any
  /** The index of the part that contains the node. */
  readonly part?: number
  /** Whether the node is the root of that part. */
  readonly isPart: boolean
}

export const outline = (root: Node, parts: ReadonlyArray<Node>): ReadonlyArray<Place> => {
  const places: Array<Place> = []
  const stack: Array<{ node: Node; pointer: string; path: string; part: number }> = [
    { node: root, pointer: "/plan", path: "", part: -1 }
  ]
  for (let at = stack.pop(); at !== undefined; at = stack.pop()) {
    const { node, path, pointer } = at
    const found = at.part === -1 ? parts.indexOf(node) : -1
    const part = at.part === -1 ? found : at.part
    if (node.policy !== "faulty") {
      places.push({
        node: pointer,
        id: path === "" ? "/" : path,
        policy: node.policy,
        ...(node.policy === "call" ? { tool: node.tool } : {}),
        ...(part === -1 ? {} : { part }),
        isPart: found !== -1
      })
    }
    const children = childrenOf(node)
    for (let i = children.length - 1; i >= 0; i--) {
      stack.push({ node: children[i]!, pointer: pointer + tokensOf(node, i), path: pathOf(node, path, i), part })
    }
  }
  return places
}

export interface CompiledNode extends ProgramNode {
  readonly node: Node
  /** JSON Pointer into the plan. */
  readonly pointer: string
  /** The ids that lead to the node, as a path. */
  readonly path: string
  /** `advisory`: its grace, `firstSuccess`: its stagger, `deadline`: its duration; milliseconds. */
  readonly millis: number
}

export interface Compiled {
  readonly nodes: ReadonlyArray<CompiledNode>
  readonly calls: {
    readonly get: (index: number) => CallSpec | undefined
    readonly values: () => ReadonlyArray<CallSpec>
  }
  /** The first call of each series of siblings with the same tool and the same terms. */
  readonly typical: ReadonlyArray<CallSpec>
}

/** The context that the children of a node share. */
export interface Level {
  /** The index of the node, or -1 above the root. */
  readonly parent: number
  readonly node: Node | undefined
  readonly pointer: string
  /** The ids that lead to the node; `""` at the root. */
  readonly path: string
  /** Whether the children have no advisory ancestor. */
  readonly isEssential: boolean
}

export const pointerIn = ({ node, pointer }: Level, child: number): string =>
  pointer + (node === undefined ? "/plan" : tokensOf(node, child))

export const pathIn = ({ node, path }: Level, child: number): string =>
  node === undefined ? path : pathOf(node, path, child)

const noChildren: ReadonlyArray<never> = []

/** The place and the checked settings of a call. Adjacent siblings with the same tool and options can share one object. */
export interface Terms {
  readonly level: Level
  /** Milliseconds, or `undefined` for the default. */
  readonly timeout: number | undefined
  readonly totalTimeout: number | undefined
  /** The resource that the call uses, by its contract. */
  readonly resource: string | undefined
  /** The most that one attempt may cost. */
  readonly cost: Amounts
}

/** A call, as the engine knows it before it starts. */
export type CallSpec = Readonly<Call>

/**
 * The compiler writes the fields. A call is its own node, and whatever follows from other fields is a getter: a plan may have 100,000 calls, and the
 * garbage collector copies every object that lives as long as the run.
 */
export class Call implements CompiledNode {
  readonly node: CallNode
  readonly index: number
  params: unknown
  paramsJson: unknown
  terms: Terms
  private readonly position: number
  private knownPath: string | undefined

  constructor(node: CallNode, index: number, terms: Terms, position: number) {
    this.node = node
    this.index = index
    this.params = node.params
    this.paramsJson = node.params
    this.terms = terms
    this.position = position
  }

  get tool(): Tool.Any {
    return this.node.tool
  }
  get contract(): Contract.Contract {
    return this.node.tool.contract
  }
  get retry(): Tool.Retry<never> | undefined {
    return this.node.options.retry ?? this.node.tool.retry
  }
  get idempotencyKey(): string | undefined {
    return this.node.options.idempotencyKey
  }
  get isEssential(): boolean {
    return this.terms.level.isEssential
  }
  get pointer(): string {
    return pointerIn(this.terms.level, this.position)
  }
  get path(): string {
    return (this.knownPath ??= pathIn(this.terms.level, this.position) || "/")
  }
  /** The path of the call in the plan. */
  get id(): string {
    return this.path
  }

  // ---- as a node of the decision core
  get policy(): "call" {
    return "call"
  }
  get parent(): number {
    return this.terms.level.parent
  }
  get children(): ReadonlyArray<never> {
    return noChildren
  }
  get end(): number {
    return this.index + 1
  }
  get need(): number {
    return 0
  }
  get agree(): boolean {
    return false
  }
  get undoSurplus(): boolean {
    return false
  }
  get stagger(): "none" {
    return "none"
  }
  get millis(): number {
    return 0
  }
}

/** The calls among the nodes of a plan. */
export const callsAmong = (nodes: Compiled["nodes"]): Compiled["calls"] => {
  let list: ReadonlyArray<CallSpec> | undefined
  return {
    get: (index) => {
      const node = nodes[index]
      return node instanceof Call ? node : undefined
    },
    values: () => (list ??= nodes.filter((node) => node instanceof Call))
  }
}

/** The contracts of a plan: by the name of the tool, or by the id of the call if that is an inline Effect. */
export const contractsOf = ({ typical }: Compiled): Readonly<Record<string, Contract.Data>> => {
  const byName = new Map(typical.map((call) => [call.node.inline ? call.id : call.tool.name, call.contract]))
  return Object.fromEntries(Array.from(byName, ([name, contract]) => [name, Contract.toData(contract)]))
}

/** The names of inline Effects, by the id of their call. */
export const namesOf = ({ calls }: Compiled): Readonly<Record<string, string>> =>
  Object.fromEntries(
    calls.values().flatMap(({ id, node, tool }) => (node.inline && tool.name !== "custom" ? [[id, tool.name]] : []))
  )

// ---- names

/** The names of a run (invariant I14). */
export interface Identity {
  /** The place of the run in its session: the path of its caller, the attempt and a number. No other run of the log has the same. */
  readonly place: string
  /** The id in reports and journals. The caller may choose it, so it need not be unique. */
  readonly id: string
  /** Idempotency keys begin with this. It is the same in every attempt of the caller. */
  readonly keys: string
  /** Ids of questions begin with this. It is the same in every attempt of the caller, and no other run has it. */
  readonly questionIds: string
}

/** The settings of a run, beside its plan. */
export interface Opening extends Identity {
  /** The place of the outermost run, which may be this one. */
  readonly top: string
  /** Only for runs that a session has begun. */
  readonly session?: { readonly id: string; readonly epoch: number }
  readonly concurrency: number
  /** The timeout of an attempt, where neither the call nor its tool says otherwise; milliseconds. */
  readonly timeout: number
  /** The drain and undo limits when the run opened, in milliseconds. Used only to rebuild the journal. */
  readonly drain: number
  readonly undo: number
  /** The finite limits of its own budget. Only reports that are read from the log use them. */
  readonly budget?: ReadonlyArray<readonly [name: string, limit: number]>
  /** The age of the session when that budget was opened. */
  readonly budgetSince?: number
  /** The prompt for each call that needs an approval. */
  readonly approvals: ReadonlyMap<number, string>
  /** Does every attempt need a grant of the session, because its permits or budgets are limited? */
  readonly isShared: boolean
}

/** The idempotency key of an effect. */
export const keyOf = ({ keys }: Identity, { id, idempotencyKey }: CallSpec, ordinal: number): string => {
  if (idempotencyKey === undefined) return keys + `${id}#${ordinal}`
  return ordinal === 0 ? idempotencyKey : `${idempotencyKey}#${ordinal}`
}

/** Escapes an id for a place. There, "@" and a digit always separate a call from the number of its attempt. */
const escape = (id: string): string => id.replace(/@(?=\d)|%(?=25|40)/g, encodeURIComponent)

const unescape = (text: string): string => text.replace(/%(?:25|40)/g, decodeURIComponent)

/** The prefix of the places of a call's child runs and sessions. */
export const placeInside = ({ place }: Pick<Identity, "place">, { id }: Pick<CallSpec, "id">): string =>
  `${place}${id === "/" ? "" : escape(id)}@`

/** Whether a place is that of `run`, or of a run inside it. */
export const isAtOrInside = (place: string, run: string): boolean =>
  place.startsWith(run) && /^($|\/|@\d)/.test(place.slice(run.length))

/** Indexes ids by every enclosing call, so that a lookup need not search the whole session. */
export class ByCaller {
  /** By {@link placeInside}. */
  private readonly ids = new Map<string, Set<string>>()

  add(place: string, id: string): void {
    for (const { index } of place.matchAll(/@(?=\d|$)/g)) {
      const inside = place.slice(0, index + 1)
      this.ids.set(inside, (this.ids.get(inside) ?? new Set<string>()).add(id))
    }
  }

  /** Returns the ids in the order in which they were added. */
  get(run: Identity, call: CallSpec): ReadonlyArray<string> {
    return [...(this.ids.get(placeInside(run, call)) ?? [])]
  }
}

/** Finds the run and the call that began a child run. `isSession`: the handler began it through a session. */
export const callerIn = ({
  place,
  top
}: Opening): { readonly place: string; readonly call: string; readonly isSession: boolean } | undefined => {
  // each step is the path of a call, "@", and the numbers of its attempt, its commit and its run
  const steps = [...place.slice(top.length).matchAll(/(.*?)@\d+(?:~c\d+)?(~s\d[^/@]*|~\d+)?/gs)]
  const last = steps.at(-1)
  if (last === undefined) return undefined
  const [, path = "", run = ""] = last
  return {
    place: place.slice(0, top.length + last.index),
    call: unescape(path) || "/",
    isSession: run.startsWith("~s")
  }
}

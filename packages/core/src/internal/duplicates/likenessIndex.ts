/**
 * Narrows the writes of one tool to those that a call may repeat, so that many doubts do not make each call compare
 * itself with them all. Only `likenessOf` in `sameness.ts` judges.
 *
 * - **Never too few.** A search returns every write that `likenessOf` finds alike. Further ones cost only time, so a
 *   hash can stand for a value, and a write whose parameters were edited keeps its old labels too.
 *
 * A parameter is **firm** if a model's second try would not change it. Calls that differ in a firm parameter are not `near`.
 */
import * as Hash from "effect/Hash"
import * as Result from "effect/Result"
import type * as Tool from "../../Tool.ts"
import { isRecord, toComparable } from "../data/json/json.ts"
import { decodeWrite, isKeyParameter, isProse, type PendingCall } from "./sameness.ts"
import type { Write } from "./writes.ts"

/** Lists the firm parameters, each as its path and the hash of its value. Follows `compareParams`. */
const listFirmParams = (path: string, name: string, value: unknown): ReadonlyArray<readonly [string, number]> => {
  if (isRecord(value))
    return Object.entries(value).flatMap(([key, inner]) => listFirmParams(`${path}/${JSON.stringify(key)}`, key, inner))
  // arrays are compared item by item only if their lengths are equal
  if (Array.isArray(value))
    return value.flatMap((item, i) => listFirmParams(`${path}/${i} of ${value.length}`, name, item))
  const isFirm = value !== null && !isProse(value) && !isKeyParameter(name)
  return isFirm ? [[path, Hash.string(JSON.stringify(value))]] : []
}

const firmParamsOf = (params: string): ReadonlyMap<string, number> =>
  new Map(listFirmParams("", "", JSON.parse(params)))

/** Parameters that cannot be hashed share one label. */
const labelDecodedParams = (params: unknown): string =>
  `decoded ${Result.getOrUndefined(Result.try(() => Hash.hash(toComparable(params, new WeakMap()))))}`

const addTo = <K>(idsByKey: Map<K, Array<string>>, key: K, id: string): void => {
  const ids = idsByKey.get(key)
  if (ids === undefined) idsByKey.set(key, [id])
  else ids.push(id)
}

/** The writes without an identity whose firm parameters have the same paths. */
interface Shape {
  readonly ids: Array<string>
  readonly idsByPathAndValue: ReadonlyMap<string, Map<number, Array<string>>>
}

export class LikenessIndex {
  /** By id: the writes since the last search. Decoding them needs the tool, which only a search brings. */
  readonly unindexed: Map<string, Write>
  /** Weak, because a named conversation outlives the request that has made its tools. */
  private readonly schema: WeakRef<Tool.Any["parameters"]>
  private readonly contract: WeakRef<Tool.Any["contract"]>
  private readonly owner: string | undefined
  private readonly idsByLabel = new Map<string, Array<string>>()
  private readonly shapes = new Map<string, Shape>()

  /** `owner` is that of the writes. */
  constructor(tool: Tool.Any, owner: string | undefined, writes: Iterable<readonly [id: string, write: Write]>) {
    this.schema = new WeakRef(tool.parameters)
    this.contract = new WeakRef(tool.contract)
    this.owner = owner
    this.unindexed = new Map(writes)
  }

  /** Whether this tool and owner decode the writes as they were indexed. */
  isValidFor({ contract, parameters }: Tool.Any, owner: string | undefined): boolean {
    return this.schema.deref() === parameters && this.contract.deref() === contract && this.owner === owner
  }

  /** Returns the ids of the writes that may be like this call ("Never too few"). */
  search({ identity, params, spec }: PendingCall): ReadonlySet<string> {
    for (const [id, write] of this.unindexed) this.add(id, write, spec.tool)
    this.unindexed.clear()
    const labels = [`json ${Hash.string(params)}`, `identity ${identity}`, labelDecodedParams(spec.params)]
    const ids = labels.flatMap((label) => this.idsByLabel.get(label) ?? [])
    const firmParams = firmParamsOf(params)
    return new Set([...ids, ...[...this.shapes.values()].flatMap((shape) => listNearIds(shape, firmParams))])
  }

  private add(id: string, write: Write, tool: Tool.Any): void {
    const { identity, params } = decodeWrite(tool, write, this.owner)
    addTo(this.idsByLabel, `json ${Hash.string(write.params)}`, id)
    if (identity !== undefined) return addTo(this.idsByLabel, `identity ${identity}`, id)
    if (Result.isSuccess(params)) addTo(this.idsByLabel, labelDecodedParams(params.success), id)
    const firmParams = firmParamsOf(write.params)
    const paths = [...firmParams.keys()]
    const shapeName = paths.join()
    const shape: Shape = this.shapes.get(shapeName) ?? {
      ids: [],
      idsByPathAndValue: new Map(paths.map((path) => [path, new Map<number, Array<string>>()]))
    }
    this.shapes.set(shapeName, shape)
    shape.ids.push(id)
    for (const [path, idsByValue] of shape.idsByPathAndValue) addTo(idsByValue, firmParams.get(path), id)
  }
}

/** A near write has the call's value in every firm parameter that both have. So the rarest of those values selects enough. */
const listNearIds = (
  { ids, idsByPathAndValue }: Shape,
  firmParams: ReadonlyMap<string, number>
): ReadonlyArray<string> => {
  let fewestIds: ReadonlyArray<string> = ids
  for (const [path, idsByValue] of idsByPathAndValue) {
    const value = firmParams.get(path)
    const idsWithValue = value === undefined ? ids : (idsByValue.get(value) ?? [])
    if (idsWithValue.length < fewestIds.length) fewestIds = idsWithValue
  }
  return fewestIds
}

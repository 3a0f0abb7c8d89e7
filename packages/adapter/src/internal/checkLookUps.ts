import { wrongLookUps } from "@toolscope/promise/internal/shared/mistakes"

/** Throws a `TypeError` if a `checkWith` names a tool whose contract does not say that it only reads. */
export const checkLookUps = (
  where: string,
  contracts: ReadonlyArray<readonly [tool: string, contract: unknown]>
): void => {
  const reads = contracts.filter(([, one]) => one === "readOnly" || Object(one).effect === "none").map(([tool]) => tool)
  const wrong = contracts.flatMap(([tool, one]) => wrongLookUps(tool, Object(one).checkWith, reads))
  if (wrong.length > 0) throw new TypeError(`${where}: ${wrong.join("; ")}`)
}

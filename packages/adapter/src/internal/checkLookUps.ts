/**
 * Checks `checkWith`, the field of a contract that names the read tools with which a model can verify a write.
 */
import { wrongLookUps } from "@toolscope/promise/internal/shared/mistakes"

/** Throws a `TypeError` if a `checkWith` names a tool whose contract does not say that it only reads. */
export const checkLookUps = (
  adapterName: string,
  contracts: ReadonlyArray<readonly [tool: string, contract: unknown]>
): void => {
  const readTools = contracts
    .filter(([, contract]) => contract === "readOnly" || Object(contract).effect === "none")
    .map(([tool]) => tool)
  const problems = contracts.flatMap(([tool, contract]) => wrongLookUps(tool, Object(contract).checkWith, readTools))
  if (problems.length > 0) throw new TypeError(`${adapterName}: ${problems.join("; ")}`)
}

/**
 * Checks `checkWith`, the field of a contract that names the read tools with which a model can verify a write.
 */
import { listCheckWithProblems } from "@toolscope/promise/internal/shared/mistakes"

/** Throws a `TypeError` if a `checkWith` names a tool whose contract does not say that it only reads. */
export const checkVerificationTools = (
  adapterName: string,
  contracts: ReadonlyArray<readonly [tool: string, contract: unknown]>
): void => {
  const readTools = contracts
    .filter(([, contract]) => contract === "readOnly" || Object(contract).effect === "none")
    .map(([tool]) => tool)
  const problems = contracts.flatMap(([tool, contract]) =>
    listCheckWithProblems(tool, Object(contract).checkWith, readTools)
  )
  if (problems.length > 0) throw new TypeError(`${adapterName}: ${problems.join("; ")}`)
}

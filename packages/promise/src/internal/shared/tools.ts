/**
 * Lets an adapter read the tool of the core that a promise tool is.
 */
export {
  codecOf,
  copyWithFields,
  ValueForModel,
  findPresetProblem,
  parametersJsonSchemaOf
} from "@toolscope/core/internal/shared/tools"
export { type Any as CoreTool, isTool, type ModelOutput } from "@toolscope/core/Tool"
export { hasFoundResult, readSharedModelOutput, readOriginalValue } from "../run/plainReport.ts"

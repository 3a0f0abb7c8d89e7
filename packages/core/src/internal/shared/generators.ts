export { resolveGeneratorResult } from "../tool/generators.ts"

export * from "../plan/forms/strict.ts"
export { modelParametersJsonSchemaOf } from "../tool/parametersSchema.ts"

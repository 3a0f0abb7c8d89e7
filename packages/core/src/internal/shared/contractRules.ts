export * from "../data/contractRules.ts"

export * from "../data/judgement.ts"

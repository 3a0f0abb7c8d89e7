export * from "../data/excerpt.ts"

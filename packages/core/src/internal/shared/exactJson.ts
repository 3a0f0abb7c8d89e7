export * from "../data/json/exactJson.ts"

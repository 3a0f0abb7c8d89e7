export * from "../data/textFile.ts"

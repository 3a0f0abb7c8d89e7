export type { Differences, Unchanged } from "../log/stored/shape.ts"

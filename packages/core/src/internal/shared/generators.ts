export { answerOf } from "../tool/generators.ts"

/**
 * Lets an adapter offer our own tools to its framework.
 */
export { of as codecOf } from "../data/codec.ts"
export { copyOf } from "../tool/build.ts"

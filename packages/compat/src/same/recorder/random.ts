/**
 * Makes the random values of `crypto` follow from the name of the test. The quick tests seed `Math.random` themselves.
 */
import nodeCrypto from "node:crypto"
import { syncBuiltinESMExports } from "node:module"

let seed = ""
let draws = 0

export const seedCrypto = (name: string): void => {
  seed = name
  draws = 0
}

const drawBytes = (outputLength: number): Buffer =>
  nodeCrypto.createHash("shake128", { outputLength }).update(`${seed} ${draws++}`).digest()

const randomUUID = (): string =>
  drawBytes(16)
    .toString("hex")
    .replace(/(.{8})(.{4}).(.{3}).(.{3})/, "$1-$2-4$3-8$4-")

const getRandomValues = (array: ArrayBufferView): ArrayBufferView => {
  new Uint8Array(array.buffer, array.byteOffset, array.byteLength).set(drawBytes(array.byteLength))
  return array
}

export const replaceCrypto = (): void => {
  Object.assign(crypto, { randomUUID, getRandomValues })
  Object.assign(nodeCrypto, { randomUUID, randomBytes: drawBytes })
  syncBuiltinESMExports()
}

/**
 * A model for llama.cpp that says whatever a request's `logit_bias` spells, one byte per token, so that tests need no trained weights.
 *
 * Its one layer is all zeros, so a token depends only on the one before. The vocabulary has each byte once for each place in an answer, and the weights
 * only count: place p + 1 follows place p, and the end follows the last place. The bias picks the byte at each place.
 */
const [bits, width, endToken] = [9, 32, 2]
const places = 2 ** bits
const bytes = Array.from({ length: 256 }, (_, byte) => `<0x${byte.toString(16).toUpperCase().padStart(2, "0")}>`)
/** Prompts consist of these tokens. */
const plain = ["<unk>", "<s>", "</s>", "▁", ...bytes]
// llama.cpp reads only the two digits of a byte token, so a suffix gives the same byte another id
const tokens = [...plain, ...Array.from({ length: places }, (_, place) => bytes.map((byte) => byte + place)).flat()]
const idOf = (place: number, byte: number) => plain.length + place * 256 + byte

/** Sampling parameters that make the model say `text`. If the server's grammar forbids that, it writes nonsense until `max_tokens`. */
export const saying = (text: string): object => {
  const all = [...Buffer.from(text)]
  if (all.length > places) throw new RangeError(`the puppet says at most ${places} bytes, got ${all.length}`)
  const logit_bias = all.map((byte, i) => [idOf(places - all.length + i, byte), i === 0 ? 10 : 5])
  return { temperature: 0, max_tokens: 600, logit_bias }
}

/** Sampling parameters that make the model say "aaa…" without end. */
export const endless = { temperature: 0, max_tokens: 30_000, logit_bias: [[plain.indexOf(bytes[97]!), 10]] }

/** The embeddings of tokens. A token is likely if its output row has the code of the place before it. */
const embeddings = () => {
  const [input, output] = [new Float32Array(tokens.length * width), new Float32Array(tokens.length * width)]
  const code = (place: number, size: number) =>
    Array.from({ length: bits }, (_, bit) => ((place >> bit) & 1 ? size : -size))
  for (let id = 0; id < plain.length; id++) input[id * width + bits] = 1
  for (let place = 0; place < places; place++) {
    const [own, before] = [code(place, 1), code(place - 1, 10)]
    for (let byte = 0; byte < 256; byte++) {
      input.set(own, idOf(place, byte) * width)
      if (place > 0) output.set(before, idOf(place, byte) * width)
    }
  }
  // without a bias, the answer is empty
  output.set([...code(places - 1, 10), 0.2], endToken * width)
  return { input, output }
}

const raw = ({ buffer }: ArrayBufferView) => Buffer.from(buffer)
const u32 = (n: number) => raw(Uint32Array.of(n))
const u64 = (n: number) => raw(BigUint64Array.of(BigInt(n)))
const string = (text: string) => Buffer.concat([u64(Buffer.byteLength(text)), Buffer.from(text)])

/** GGUF's numbers for the types of values. */
const type = { u32: u32(4), i32: u32(5), f32: u32(6), boolean: u32(7), string: u32(8), array: u32(9) }
/** Unknown, control, control and normal. All further tokens are bytes. */
const kinds = Int32Array.from(tokens, (_, id) => [2, 3, 3, 1][id] ?? 6)

/** The model as a GGUF file, version 3. */
export const gguf = (): Buffer => {
  const metadata = Object.entries({
    "general.architecture": [type.string, string("llama")],
    "llama.context_length": [type.u32, u32(65_536)],
    "llama.embedding_length": [type.u32, u32(width)],
    "llama.feed_forward_length": [type.u32, u32(width)],
    "llama.block_count": [type.u32, u32(1)],
    "llama.attention.head_count": [type.u32, u32(1)],
    "llama.attention.layer_norm_rms_epsilon": [type.f32, raw(Float32Array.of(1e-5))],
    "tokenizer.ggml.model": [type.string, string("llama")],
    "tokenizer.ggml.tokens": [type.array, type.string, u64(tokens.length), Buffer.concat(tokens.map(string))],
    "tokenizer.ggml.token_type": [type.array, type.i32, u64(tokens.length), raw(kinds)],
    "tokenizer.ggml.add_space_prefix": [type.boolean, Buffer.of(0)]
  })
  const { input, output } = embeddings()
  const norms = ["output_norm", "blk.0.attn_norm", "blk.0.ffn_norm"]
  const layer = ["attn_q", "attn_k", "attn_v", "attn_output", "ffn_gate", "ffn_up", "ffn_down"]
  const tensors = [
    { name: "token_embd", shape: [width, tokens.length], data: input },
    { name: "output", shape: [width, tokens.length], data: output },
    ...norms.map((name) => ({ name, shape: [width], data: new Float32Array(width).fill(1) })),
    ...layer.map((name) => ({ name: `blk.0.${name}`, shape: [width, width], data: new Float32Array(width * width) }))
  ]
  const offsetOf = (i: number) => tensors.slice(0, i).reduce((sum, { data }) => sum + data.byteLength, 0)
  const head = Buffer.concat([
    ...[Buffer.from("GGUF"), u32(3), u64(tensors.length), u64(metadata.length)],
    ...metadata.flatMap(([key, value]) => [string(key), ...value]),
    ...tensors.flatMap(({ name, shape }, i) => [
      string(`${name}.weight`),
      u32(shape.length),
      ...shape.map(u64),
      u32(0),
      u64(offsetOf(i))
    ])
  ])
  // the data starts at a multiple of 32 bytes
  return Buffer.concat([head, Buffer.alloc(-head.length & 31), ...tensors.map(({ data }) => raw(data))])
}

// Lives beside its own node_modules, because the workspace has no tokenizer.
import { getEncoding } from "js-tiktoken"

const encoding = getEncoding("o200k_base")

export const countTokens = (text) => encoding.encode(text).length

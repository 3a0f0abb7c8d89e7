/**
 * The smallest schema of a plan: one node with every key. It is part of every request to a model, so it does not grow with the number of tools. The
 * description says which keys belong together, and decoding reports every fault.
 *
 * The grammar of llama.cpp allows keys only in this order, so each form has its keys as the description teaches them.
 */
const node = { $ref: "#/$defs/Node" }
const nodes = { type: "array", items: node }
const either = { anyOf: [nodes, node] }
const count = { type: "integer" }
const text = { type: "string" }

export const compactSchema = (): object =>
  structuredClone({
    type: "object",
    properties: { plan: node, concurrency: count },
    required: ["plan"],
    $defs: {
      Node: {
        type: "object",
        properties: {
          id: text,
          call: { type: "string", description: "Name of a tool" },
          params: { type: "object", description: "Its parameters" },
          timeout: text,
          retry: count,
          all: nodes,
          quorum: count,
          deadline: text,
          of: either,
          agree: { type: "boolean" },
          surplus: { type: "string", enum: ["keep", "undo"] },
          firstSuccess: nodes,
          stagger: text,
          advisory: node,
          grace: text,
          settled: either,
          atomic: node
        }
      }
    }
  })

/** Makes the cluster's message for a request that we store ourselves. It continues the trace of its sender. */
import * as EntityAddress from "effect/cluster/EntityAddress"
import { EntityId } from "effect/cluster/EntityId"
import { EntityType } from "effect/cluster/EntityType"
import * as Envelope from "effect/cluster/Envelope"
import { OutgoingRequest } from "effect/cluster/Message"
import type { Sharding } from "effect/cluster/Sharding"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Headers from "effect/http/Headers"
import * as Option from "effect/Option"
import type * as Rpc from "effect/rpc/Rpc"
import { ParentSpan } from "effect/Tracer"
import type { Run, Stop } from "../protocol.ts"

export const makeMessage = Effect.fnUntraced(function* <R extends typeof Run | typeof Stop>(
  sharding: Sharding["Service"],
  { id, program }: { readonly id: string; readonly program: string },
  rpc: R,
  payload: Rpc.Payload<R>
): Effect.fn.Return<OutgoingRequest<R>> {
  const entityId = EntityId.make(id)
  const shardId = sharding.getShardId(entityId, "default")
  const span = Option.getOrUndefined(yield* Effect.serviceOption(ParentSpan))
  return new OutgoingRequest<R>({
    envelope: Envelope.makeRequest<any>({
      requestId: yield* sharding.getSnowflake,
      address: EntityAddress.make({ entityId, entityType: EntityType.make(program), shardId }),
      tag: rpc._tag,
      payload,
      headers: Headers.empty,
      ...(span && { traceId: span.traceId, spanId: span.spanId, sampled: span.sampled })
    }),
    rpc,
    annotations: rpc.annotations,
    context: Context.empty() as Context.Context<Rpc.Services<R>>,
    lastReceivedReply: Option.none(),
    respond: () => Effect.void
  })
})

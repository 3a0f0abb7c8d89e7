BEGIN TRANSACTION;
CREATE TABLE "cluster_messages" (
              id INTEGER PRIMARY KEY,
              message_id TEXT,
              shard_id TEXT NOT NULL,
              entity_type TEXT NOT NULL,
              entity_id TEXT NOT NULL,
              kind INTEGER NOT NULL,
              tag TEXT,
              payload TEXT,
              headers TEXT,
              trace_id TEXT,
              span_id TEXT,
              sampled BOOLEAN,
              processed BOOLEAN NOT NULL DEFAULT FALSE,
              request_id INTEGER NOT NULL,
              reply_id INTEGER,
              last_reply_id INTEGER,
              last_read TEXT,
              deliver_at INTEGER,
              UNIQUE (message_id)
            );
INSERT INTO "cluster_messages" VALUES(266309748826615808,NULL,'default:210','Checkout','paid',0,'Run','{"request":"{\"user\":\"Ada\",\"cents\":50}","incarnation":64178577133576}','{}','6518a51c2f03f4d113d2f0b356ea62d4','8e81bb97b5d6e4db',1,1,266309748826615808,NULL,266309749107064832,'2027-01-05 20:59:51',NULL);
INSERT INTO "cluster_messages" VALUES(266309749719433216,NULL,'default:58','Checkout','waits',0,'Run','{"request":"{\"user\":\"Ada\",\"cents\":500}","incarnation":99356614353458}','{}','d10b03d31200d3453f2037f8e381099d','40640f3979cae3b4',1,1,266309749719433216,NULL,266309749895593984,'2027-01-05 20:59:52',NULL);
CREATE TABLE "cluster_migrations" (
  migration_id integer PRIMARY KEY NOT NULL,
  created_at datetime NOT NULL DEFAULT current_timestamp,
  name VARCHAR(255) NOT NULL
);
INSERT INTO "cluster_migrations" VALUES(1,'2027-01-05 20:59:51','create_tables');
INSERT INTO "cluster_migrations" VALUES(2,'2027-01-05 20:59:51','entity_type_size');
INSERT INTO "cluster_migrations" VALUES(3,'2027-01-05 20:59:51','pg_messages_rowid_index');
INSERT INTO "cluster_migrations" VALUES(4,'2027-01-05 20:59:51','mssql_lookup_indexes');
INSERT INTO "cluster_migrations" VALUES(5,'2027-01-05 20:59:51','retention_index');
INSERT INTO "cluster_migrations" VALUES(6,'2027-01-05 20:59:51','address_index');
CREATE TABLE "cluster_replies" (
              id INTEGER PRIMARY KEY,
              kind INTEGER,
              request_id INTEGER NOT NULL,
              payload TEXT NOT NULL,
              sequence INTEGER,
              acked BOOLEAN NOT NULL DEFAULT FALSE,
              UNIQUE (request_id, kind),
              UNIQUE (request_id, sequence)
            );
INSERT INTO "cluster_replies" VALUES(266309749107064832,0,266309748826615808,'{"_tag":"Success","value":"{\"_tag\":\"Success\",\"value\":\"paid 50\"}"}',NULL,0);
INSERT INTO "cluster_replies" VALUES(266309749895593984,0,266309749719433216,'{"_tag":"Success","value":"{\"_tag\":\"Failure\",\"cause\":[{\"_tag\":\"Fail\",\"error\":{\"_tag\":\"ProgramError\",\"session\":\"waits\",\"reason\":{\"_tag\":\"Suspended\",\"questions\":[{\"id\":\"waits.1/?approval\",\"runId\":\"waits.1\",\"call\":\"/\",\"tool\":\"pay\",\"kind\":\"approval\",\"prompt\":\"Allow pay to run? It may make a change that cannot be undone.\",\"schema\":{\"anyOf\":[{\"type\":\"boolean\"},{\"type\":\"object\",\"properties\":{\"approved\":{\"type\":\"boolean\"},\"reason\":{\"type\":\"string\"},\"params\":{\"$ref\":\"#/$defs/params_edit\"}},\"required\":[\"approved\"]}],\"$defs\":{\"params_edit\":{\"type\":\"object\",\"properties\":{\"cents\":{\"type\":\"integer\",\"minimum\":-9007199254740991,\"maximum\":9007199254740991}},\"required\":[\"cents\"],\"additionalProperties\":false}}},\"params\":{\"cents\":500},\"state\":\"open\",\"askedAt\":1799182792150}]}}}]}"}',NULL,0);
CREATE TABLE toolscope_runner (id integer);
CREATE INDEX "cluster_messages_shard_idx"
              ON "cluster_messages" (shard_id, processed, last_read, deliver_at)
            ;
CREATE INDEX "cluster_messages_request_id_idx"
              ON "cluster_messages" (request_id)
            ;
CREATE INDEX "cluster_replies_request_lookup_idx"
            ON "cluster_replies" (request_id, kind, acked);
CREATE INDEX "cluster_messages_retention_idx" ON "cluster_messages" (entity_type, processed, last_reply_id);
CREATE INDEX "cluster_messages_address_idx" ON "cluster_messages" (entity_type, entity_id, tag);
COMMIT;

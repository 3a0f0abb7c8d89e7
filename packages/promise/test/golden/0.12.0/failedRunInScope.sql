BEGIN TRANSACTION;
CREATE TABLE toolscope_inbox (session text NOT NULL, id text NOT NULL, kind text NOT NULL, state text NOT NULL, at bigint NOT NULL, person_at bigint NOT NULL, expires_at bigint NOT NULL, due bigint, keeper text NOT NULL, body text NOT NULL, PRIMARY KEY (session, id));
CREATE TABLE toolscope_inbox_fill (session text NOT NULL);
CREATE TABLE "toolscope_inbox_migrations" (
  migration_id integer PRIMARY KEY NOT NULL,
  created_at datetime NOT NULL DEFAULT current_timestamp,
  name VARCHAR(255) NOT NULL
);
INSERT INTO "toolscope_inbox_migrations" VALUES(1,'2027-01-05 18:41:23','inbox');
CREATE TABLE toolscope_inbox_sessions (session text PRIMARY KEY, changed bigint NOT NULL, indexed bigint NOT NULL);
INSERT INTO "toolscope_inbox_sessions" VALUES('trip',1,0);
CREATE TABLE "toolscope_listing_migrations" (
  migration_id integer PRIMARY KEY NOT NULL,
  created_at datetime NOT NULL DEFAULT current_timestamp,
  name VARCHAR(255) NOT NULL
);
INSERT INTO "toolscope_listing_migrations" VALUES(1,'2027-01-05 18:41:23','listing');
CREATE TABLE toolscope_mail (session text NOT NULL, question text NOT NULL, asked bigint NOT NULL, body text, PRIMARY KEY (session, question, asked));
CREATE TABLE "toolscope_migrations" (
  migration_id integer PRIMARY KEY NOT NULL,
  created_at datetime NOT NULL DEFAULT current_timestamp,
  name VARCHAR(255) NOT NULL
);
INSERT INTO "toolscope_migrations" VALUES(1,'2027-01-05 18:41:23','log');
INSERT INTO "toolscope_migrations" VALUES(2,'2027-01-05 18:41:23','formats');
CREATE TABLE toolscope_secrets (id integer PRIMARY KEY, body text NOT NULL);
CREATE TABLE toolscope_sessions (id text PRIMARY KEY, owner integer NOT NULL, host text NOT NULL, pid integer NOT NULL, format integer, format_owner integer);
INSERT INTO "toolscope_sessions" VALUES('trip',957738495,'vm',22017,2,957738495);
CREATE TABLE toolscope_ticks (session text NOT NULL, seq integer NOT NULL, time bigint NOT NULL, body text NOT NULL, owner integer NOT NULL, quiet integer, marks text, PRIMARY KEY (session, seq));
INSERT INTO "toolscope_ticks" VALUES('trip',0,1799174483241,'{"seq":0,"time":1799174483232,"age":20.942999999970198,"parts":[{"run":"trip.1","events":[],"starts":[0],"opened":{"plan":{"call":"hotel","params":{}},"contracts":{"hotel":{"repeat":"never","commit":"atStart","failure":"maybe","interruption":"beforeCommit","asserted":"operator","effect":"additive","compensate":"custom"}},"names":{},"settings":{"id":"trip.1","place":"trip.1","keys":"trip.1_ii7etv0mbt88uk8b","questionIds":"trip.1","top":"trip.1","epoch":1,"rules":2,"drain":2000,"undo":5000,"timeout":30000,"concurrency":8,"isShared":false,"isAtomic":true,"reach":"same"},"approvals":[]},"turn":{"of":"","after":[]}}],"marks":[{"op":"start","call":"2d095bc6dd91371c","hash":"e9dfa09de4e0f63f5d65745f82ee3232","change":"5df0f1f641478507"},{"op":"start","call":"scope","hash":"review 1"}],"salt":"_ii7etv0mbt88uk8b","rules":2,"isUnowned":true,"format":2}',957738495,1,'[{"op":"start","call":"2d095bc6dd91371c","hash":"e9dfa09de4e0f63f5d65745f82ee3232","change":"5df0f1f641478507"},{"op":"start","call":"scope","hash":"review 1"}]');
INSERT INTO "toolscope_ticks" VALUES('trip',1,1799174483288,'{"seq":1,"time":1799174483284,"age":72.92400000011548,"parts":[{"run":"trip.1","events":[{"type":"ended","node":0,"attempt":1,"end":{"end":"failure","error":{"of":"toolscope","tag":"Rejected","fields":{"error":{"name":"Refusal","message":"sold out","_tag":"Refusal"}},"isRefusal":true}},"acted":"no","result":"failure"}],"starts":[]}],"marks":[{"op":"forget","call":"2d095bc6dd91371c"},{"op":"forget","call":"scope"}]}',957738495,1,'[{"op":"forget","call":"2d095bc6dd91371c"},{"op":"forget","call":"scope"}]');
INSERT INTO "toolscope_ticks" VALUES('trip',2,1799174483305,'{"seq":2,"time":1799174483303,"age":91.38800000026822,"parts":[{"run":"trip.2","events":[],"starts":[0],"opened":{"plan":{"call":"hostel","params":{}},"contracts":{"hostel":{"repeat":"never","commit":"atStart","failure":"maybe","interruption":"beforeCommit","asserted":"operator","effect":"additive","compensate":"custom"}},"names":{},"settings":{"id":"trip.2","place":"trip.2","keys":"trip.2_ii7etv0mbt88uk8b","questionIds":"trip.2","top":"trip.2","epoch":2,"rules":2,"drain":2000,"undo":5000,"timeout":30000,"concurrency":8,"isShared":false,"isAtomic":true,"reach":"same"},"approvals":[]},"turn":{"of":"","after":["trip.1"]}}],"marks":[{"op":"start","call":"a002fb211911791b","hash":"1dc1ce86dfc7e1336ddf567c14373e30","change":"b2f4198f6a19a6c9"},{"op":"start","call":"scope","hash":"review 1"}]}',957738495,1,'[{"op":"start","call":"a002fb211911791b","hash":"1dc1ce86dfc7e1336ddf567c14373e30","change":"b2f4198f6a19a6c9"},{"op":"start","call":"scope","hash":"review 1"}]');
INSERT INTO "toolscope_ticks" VALUES('trip',3,1799174483321,'{"seq":3,"time":1799174483320,"age":109.164000000339,"parts":[{"run":"trip.2","events":[{"type":"ended","node":0,"attempt":1,"end":{"end":"success","json":"bed 4"},"acted":"undoable","result":"success","effect":{"ordinal":0,"key":"trip.2_ii7etv0mbt88uk8b/#0","order":3,"state":"committed","hasValue":false}}],"starts":[]}],"marks":[{"op":"done","call":"a002fb211911791b"},{"op":"start","call":"scope","hash":"review 1"}]}',957738495,1,'[{"op":"done","call":"a002fb211911791b"},{"op":"start","call":"scope","hash":"review 1"}]');
INSERT INTO "toolscope_ticks" VALUES('trip',4,1799174483327,'{"seq":4,"time":1799174483327,"age":115.60800000000745,"parts":[{"run":"trip.2","events":[{"type":"kept"}],"starts":[]}],"marks":[{"op":"forget","call":"scope"}]}',957738495,1,'[{"op":"forget","call":"scope"}]');
INSERT INTO "toolscope_ticks" VALUES('trip',5,1799174483353,'{"seq":5,"time":1799174483353,"age":141.58900000015274,"parts":[{"run":"trip.3","events":[],"starts":[],"opened":{"plan":{"call":"confirm","params":{}},"contracts":{"confirm":{"repeat":"never","commit":"atStart","failure":"maybe","interruption":"beforeCommit","asserted":"operator","effect":"destructive"}},"names":{},"settings":{"id":"trip.3","place":"trip.3","keys":"trip.3_ii7etv0mbt88uk8b","questionIds":"trip.3","top":"trip.3","epoch":3,"rules":2,"drain":2000,"undo":5000,"timeout":30000,"concurrency":8,"isShared":false},"approvals":[[0,"Allow confirm to run? It may make a change that cannot be undone."]]},"turn":{"of":"","after":["trip.2"]}}]}',957738495,1,NULL);
INSERT INTO "toolscope_ticks" VALUES('trip',6,1799174483362,'{"seq":6,"time":1799174483362,"age":150.43800000008196,"parts":[{"run":"trip.3","events":[{"type":"question","node":0,"attempt":0,"ordinal":-1,"question":{"id":"trip.3/?approval","runId":"trip.3","call":"/","tool":"confirm","kind":"approval","prompt":"Allow confirm to run? It may make a change that cannot be undone.","schema":{"anyOf":[{"type":"boolean"},{"type":"object","properties":{"approved":{"type":"boolean"},"reason":{"type":"string"},"params":{"$ref":"#/$defs/params_edit"}},"required":["approved"]}],"$defs":{"params_edit":{"type":"object","properties":{},"additionalProperties":false}}},"params":{},"state":"open","askedAt":1799174483362}}],"starts":[]}]}',957738495,NULL,NULL);
INSERT INTO "toolscope_ticks" VALUES('trip',7,1799174483363,'{"seq":7,"time":1799174483363,"age":151.7730000000447,"parts":[{"run":"trip.3","events":[{"type":"asks","node":0}],"starts":[]}]}',957738495,1,NULL);
CREATE TABLE toolscope_work (session text NOT NULL, service text NOT NULL, holder text, due bigint NOT NULL, warned integer NOT NULL, wanted bigint NOT NULL, served bigint NOT NULL, crashes integer NOT NULL, failures integer NOT NULL, PRIMARY KEY (session, service));
CREATE TABLE "toolscope_work_migrations" (
  migration_id integer PRIMARY KEY NOT NULL,
  created_at datetime NOT NULL DEFAULT current_timestamp,
  name VARCHAR(255) NOT NULL
);
INSERT INTO "toolscope_work_migrations" VALUES(1,'2027-01-05 18:41:23','work');
CREATE TABLE toolscope_writes (session text NOT NULL, id text NOT NULL, hash text NOT NULL, change text, state text NOT NULL, seq integer NOT NULL, time bigint NOT NULL, alive bigint NOT NULL, PRIMARY KEY (session, id, hash));
INSERT INTO "toolscope_writes" VALUES('trip','a002fb211911791b','1dc1ce86dfc7e1336ddf567c14373e30','b2f4198f6a19a6c9','done',3,1799174483321,1799174483);
CREATE TABLE "toolscope_writes_migrations" (
  migration_id integer PRIMARY KEY NOT NULL,
  created_at datetime NOT NULL DEFAULT current_timestamp,
  name VARCHAR(255) NOT NULL
);
INSERT INTO "toolscope_writes_migrations" VALUES(1,'2027-01-05 18:41:23','writes');
CREATE INDEX toolscope_inbox_by_time ON toolscope_inbox (state, at, id);
CREATE INDEX toolscope_inbox_by_id ON toolscope_inbox (id);
CREATE INDEX toolscope_inbox_due ON toolscope_inbox (keeper, due) WHERE due IS NOT NULL;
CREATE INDEX toolscope_inbox_stale ON toolscope_inbox_sessions (session) WHERE changed > indexed;
CREATE TRIGGER toolscope_inbox_tick AFTER INSERT ON toolscope_ticks FOR EACH ROW WHEN (NEW.quiet IS NULL) BEGIN 
  INSERT INTO toolscope_inbox_sessions (session, changed, indexed) VALUES (NEW.session, 1, 0)
  ON CONFLICT (session) DO UPDATE SET changed = toolscope_inbox_sessions.changed + 1; END;
CREATE TRIGGER toolscope_inbox_reply AFTER INSERT ON toolscope_mail FOR EACH ROW WHEN ((NEW.question LIKE '%?%' OR NEW.question LIKE 'sha256:%')) BEGIN 
  INSERT INTO toolscope_inbox_sessions (session, changed, indexed) VALUES (NEW.session, 1, 0)
  ON CONFLICT (session) DO UPDATE SET changed = toolscope_inbox_sessions.changed + 1; END;
CREATE TRIGGER toolscope_inbox_record AFTER INSERT ON toolscope_mail FOR EACH ROW WHEN (NEW.session LIKE '%#toolscope-inbox') BEGIN 
  INSERT INTO toolscope_inbox_sessions (session, changed, indexed) VALUES (substr(NEW.session, 1, length(NEW.session) - 16), 1, 0)
  ON CONFLICT (session) DO UPDATE SET changed = toolscope_inbox_sessions.changed + 1; END;
CREATE TRIGGER toolscope_inbox_refusal AFTER DELETE ON toolscope_mail FOR EACH ROW WHEN ((OLD.question LIKE '%?%' OR OLD.question LIKE 'sha256:%')) BEGIN UPDATE toolscope_inbox_sessions SET changed = changed + 1 WHERE session = OLD.session; END;
CREATE TRIGGER toolscope_inbox_deletion AFTER DELETE ON toolscope_sessions FOR EACH ROW WHEN (true) BEGIN DELETE FROM toolscope_inbox_sessions WHERE session = OLD.id;
     DELETE FROM toolscope_inbox WHERE session = OLD.id;
     DELETE FROM toolscope_mail WHERE session = OLD.id || '#toolscope-inbox'; END;
CREATE INDEX toolscope_writes_by_state ON toolscope_writes (state, hash, time);
CREATE INDEX toolscope_writes_by_change ON toolscope_writes (session, change) WHERE change IS NOT NULL;
CREATE TRIGGER toolscope_writes_tick AFTER INSERT ON toolscope_ticks FOR EACH ROW WHEN (NEW.marks IS NOT NULL) BEGIN 
    INSERT INTO toolscope_writes (session, id, hash, change, state, seq, time, alive)
    SELECT NEW.session, value->>'call', value->>'hash', value->>'change', 'running', NEW.seq, NEW.time, unixepoch()
    FROM json_each(NEW.marks) WHERE value->>'op' = 'start'
    ON CONFLICT (session, id, hash) DO UPDATE SET state = 'running', seq = excluded.seq, time = excluded.time, alive = excluded.alive;
    DELETE FROM toolscope_writes WHERE session = NEW.session AND id IN (SELECT value->>'call' FROM json_each(NEW.marks) WHERE value->>'op' = 'forget');
    UPDATE toolscope_writes SET state = 'done', seq = NEW.seq, time = NEW.time WHERE session = NEW.session AND id IN (SELECT value->>'call' FROM json_each(NEW.marks) WHERE value->>'op' = 'done');
    UPDATE toolscope_writes SET state = 'troubled', seq = NEW.seq, time = NEW.time WHERE session = NEW.session AND id IN (SELECT value->>'call' FROM json_each(NEW.marks) WHERE value->>'op' = 'troubled');
    UPDATE toolscope_writes SET state = 'troubled', seq = NEW.seq WHERE session = NEW.session AND change IN (SELECT value->>'change' FROM json_each(NEW.marks) WHERE value->>'op' = 'undo');
    UPDATE toolscope_inbox_sessions SET changed = changed + 1 WHERE session = NEW.session
    AND EXISTS (SELECT 1 FROM toolscope_mail WHERE session = NEW.session || '#toolscope-inbox' AND question LIKE 'cutOff %'); END;
CREATE TRIGGER toolscope_writes_deletion AFTER DELETE ON toolscope_sessions FOR EACH ROW WHEN (true) BEGIN DELETE FROM toolscope_writes WHERE session = OLD.id; END;
CREATE TRIGGER toolscope_work_format AFTER UPDATE OF owner ON toolscope_sessions FOR EACH ROW WHEN (NEW.format_owner <> NEW.owner AND NEW.pid <> 0) BEGIN SELECT RAISE(ABORT, 'a newer version of Toolscope has written this session, and continues it: update Toolscope'); END;
CREATE TRIGGER toolscope_work_deletion AFTER DELETE ON toolscope_sessions FOR EACH ROW WHEN (true) BEGIN DELETE FROM toolscope_work WHERE session = OLD.id; END;
CREATE INDEX toolscope_ticks_by_time ON toolscope_ticks (time);
CREATE INDEX toolscope_mail_holds ON toolscope_mail (question, session) WHERE question = 'toolscope hold';
COMMIT;

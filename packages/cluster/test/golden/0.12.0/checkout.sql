BEGIN TRANSACTION;
CREATE TABLE toolscope_inbox (session text NOT NULL, id text NOT NULL, kind text NOT NULL, state text NOT NULL, at bigint NOT NULL, person_at bigint NOT NULL, expires_at bigint NOT NULL, due bigint, keeper text NOT NULL, body text NOT NULL, PRIMARY KEY (session, id));
INSERT INTO "toolscope_inbox" VALUES('waits','beecca2ca6c07edd','approval','open',1799182792150,1799182792150,9007199254740991,NULL,'program Checkout','{"id":"beecca2ca6c07edd","kind":"approval","session":"waits","runId":"waits.1","call":"/","tool":"pay","params":{"cents":500},"at":1799182792150,"question":{"id":"waits.1/?approval","runId":"waits.1","call":"/","tool":"pay","kind":"approval","prompt":"Allow pay to run? It may make a change that cannot be undone.","schema":{"anyOf":[{"type":"boolean"},{"type":"object","properties":{"approved":{"type":"boolean"},"reason":{"type":"string"},"params":{"$ref":"#/$defs/params_edit"}},"required":["approved"]}],"$defs":{"params_edit":{"type":"object","properties":{"cents":{"type":"integer","minimum":-9007199254740991,"maximum":9007199254740991}},"required":["cents"],"additionalProperties":false}}},"params":{"cents":500},"state":"open","askedAt":1799182792150},"owner":"person"}');
CREATE TABLE toolscope_inbox_fill (session text NOT NULL);
CREATE TABLE "toolscope_inbox_migrations" (
  migration_id integer PRIMARY KEY NOT NULL,
  created_at datetime NOT NULL DEFAULT current_timestamp,
  name VARCHAR(255) NOT NULL
);
INSERT INTO "toolscope_inbox_migrations" VALUES(1,'2027-01-05 20:59:51','inbox');
CREATE TABLE toolscope_inbox_sessions (session text PRIMARY KEY, changed bigint NOT NULL, indexed bigint NOT NULL);
INSERT INTO "toolscope_inbox_sessions" VALUES('waits',1,1);
CREATE TABLE "toolscope_listing_migrations" (
  migration_id integer PRIMARY KEY NOT NULL,
  created_at datetime NOT NULL DEFAULT current_timestamp,
  name VARCHAR(255) NOT NULL
);
INSERT INTO "toolscope_listing_migrations" VALUES(1,'2027-01-05 20:59:51','listing');
CREATE TABLE toolscope_mail (session text NOT NULL, question text NOT NULL, asked bigint NOT NULL, body text, PRIMARY KEY (session, question, asked));
INSERT INTO "toolscope_mail" VALUES('paid','',64178577133576,NULL);
INSERT INTO "toolscope_mail" VALUES('waits','',99356614353458,NULL);
CREATE TABLE "toolscope_migrations" (
  migration_id integer PRIMARY KEY NOT NULL,
  created_at datetime NOT NULL DEFAULT current_timestamp,
  name VARCHAR(255) NOT NULL
);
INSERT INTO "toolscope_migrations" VALUES(1,'2027-01-05 20:59:51','log');
INSERT INTO "toolscope_migrations" VALUES(2,'2027-01-05 20:59:51','formats');
CREATE TABLE toolscope_secrets (id integer PRIMARY KEY, body text NOT NULL);
CREATE TABLE toolscope_sessions (id text PRIMARY KEY, owner integer NOT NULL, host text NOT NULL, pid integer NOT NULL, format integer, format_owner integer);
INSERT INTO "toolscope_sessions" VALUES('paid',781952435,'recorded',0,2,781952435);
INSERT INTO "toolscope_sessions" VALUES('waits',638145650,'recorded',0,2,638145650);
CREATE TABLE toolscope_ticks (session text NOT NULL, seq integer NOT NULL, time bigint NOT NULL, body text NOT NULL, owner integer NOT NULL, quiet integer, marks text, PRIMARY KEY (session, seq));
INSERT INTO "toolscope_ticks" VALUES('paid',0,1799182791966,'{"seq":0,"time":1799182791960,"age":9.367999999783933,"parts":[{"run":"paid.1","events":[],"starts":[0],"opened":{"plan":{"call":"pay","params":{"cents":50}},"contracts":{"pay":{"repeat":"never","commit":"atStart","failure":"maybe","interruption":"beforeCommit","asserted":"operator","effect":"destructive"}},"names":{},"settings":{"id":"paid.1","place":"paid.1","keys":"paid.1_6ku2jaln0ntbgobc","questionIds":"paid.1","top":"paid.1","epoch":1,"rules":2,"drain":2000,"undo":5000,"timeout":30000,"concurrency":8,"isShared":false},"approvals":[]},"turn":{"of":"","after":[]}}],"marks":[{"op":"start","call":"d65869ca2403e2a6","hash":""}],"salt":"_6ku2jaln0ntbgobc","rules":2,"isUnowned":true,"keeper":"program Checkout","format":2}',781952435,1,'[{"op":"start","call":"d65869ca2403e2a6","hash":""}]');
INSERT INTO "toolscope_ticks" VALUES('paid',1,1799182791976,'{"seq":1,"time":1799182791973,"age":22.622999999905005,"parts":[{"run":"paid.1","events":[{"type":"ended","node":0,"attempt":1,"end":{"end":"success"},"acted":"stuck","result":"success","effect":{"ordinal":0,"key":"paid.1_6ku2jaln0ntbgobc/#0","order":2,"state":"committed","hasValue":false}}],"starts":[]}],"marks":[{"op":"forget","call":"d65869ca2403e2a6"}]}',781952435,1,'[{"op":"forget","call":"d65869ca2403e2a6"}]');
INSERT INTO "toolscope_ticks" VALUES('paid',2,1799182791980,'{"seq":2,"time":1799182791980,"age":29.18499999982305,"parts":[],"end":"succeeded"}',781952435,1,NULL);
INSERT INTO "toolscope_ticks" VALUES('waits',0,1799182792147,'{"seq":0,"time":1799182792146,"age":2.7070000001695007,"parts":[{"run":"waits.1","events":[],"starts":[],"opened":{"plan":{"call":"pay","params":{"cents":500}},"contracts":{"pay":{"repeat":"never","commit":"atStart","failure":"maybe","interruption":"beforeCommit","asserted":"operator","effect":"destructive"}},"names":{},"settings":{"id":"waits.1","place":"waits.1","keys":"waits.1_bfdcmbis22lbpc2m","questionIds":"waits.1","top":"waits.1","epoch":1,"rules":2,"drain":2000,"undo":5000,"timeout":30000,"concurrency":8,"isShared":false},"approvals":[[0,"Allow pay to run? It may make a change that cannot be undone."]]},"turn":{"of":"","after":[]}}],"salt":"_bfdcmbis22lbpc2m","rules":2,"isUnowned":true,"keeper":"program Checkout","format":2}',638145650,1,NULL);
INSERT INTO "toolscope_ticks" VALUES('waits',1,1799182792155,'{"seq":1,"time":1799182792154,"age":10.123000000137836,"parts":[{"run":"waits.1","events":[{"type":"question","node":0,"attempt":0,"ordinal":-1,"question":{"id":"waits.1/?approval","runId":"waits.1","call":"/","tool":"pay","kind":"approval","prompt":"Allow pay to run? It may make a change that cannot be undone.","schema":{"anyOf":[{"type":"boolean"},{"type":"object","properties":{"approved":{"type":"boolean"},"reason":{"type":"string"},"params":{"$ref":"#/$defs/params_edit"}},"required":["approved"]}],"$defs":{"params_edit":{"type":"object","properties":{"cents":{"type":"integer","minimum":-9007199254740991,"maximum":9007199254740991}},"required":["cents"],"additionalProperties":false}}},"params":{"cents":500},"state":"open","askedAt":1799182792150}}],"starts":[]}]}',638145650,NULL,NULL);
INSERT INTO "toolscope_ticks" VALUES('waits',2,1799182792156,'{"seq":2,"time":1799182792155,"age":11.643000000156462,"parts":[{"run":"waits.1","events":[{"type":"asks","node":0}],"starts":[]}]}',638145650,1,NULL);
CREATE TABLE toolscope_work (session text NOT NULL, service text NOT NULL, holder text, due bigint NOT NULL, warned integer NOT NULL, wanted bigint NOT NULL, served bigint NOT NULL, crashes integer NOT NULL, failures integer NOT NULL, PRIMARY KEY (session, service));
CREATE TABLE "toolscope_work_migrations" (
  migration_id integer PRIMARY KEY NOT NULL,
  created_at datetime NOT NULL DEFAULT current_timestamp,
  name VARCHAR(255) NOT NULL
);
INSERT INTO "toolscope_work_migrations" VALUES(1,'2027-01-05 20:59:51','work');
CREATE TABLE toolscope_writes (session text NOT NULL, id text NOT NULL, hash text NOT NULL, change text, state text NOT NULL, seq integer NOT NULL, time bigint NOT NULL, alive bigint NOT NULL, PRIMARY KEY (session, id, hash));
CREATE TABLE "toolscope_writes_migrations" (
  migration_id integer PRIMARY KEY NOT NULL,
  created_at datetime NOT NULL DEFAULT current_timestamp,
  name VARCHAR(255) NOT NULL
);
INSERT INTO "toolscope_writes_migrations" VALUES(1,'2027-01-05 20:59:51','writes');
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

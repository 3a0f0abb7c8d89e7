BEGIN TRANSACTION;
CREATE TABLE toolscope_inbox (session text NOT NULL, id text NOT NULL, kind text NOT NULL, state text NOT NULL, at bigint NOT NULL, person_at bigint NOT NULL, expires_at bigint NOT NULL, due bigint, keeper text NOT NULL, body text NOT NULL, PRIMARY KEY (session, id));
INSERT INTO "toolscope_inbox" VALUES('waits','cd24f4f75d022d43','approval','open',1799182795744,1799182795744,9007199254740991,NULL,'program Checkout','{"id":"cd24f4f75d022d43","kind":"approval","session":"waits","runId":"waits.1","call":"/","tool":"pay","params":{"cents":500},"at":1799182795744,"question":{"id":"waits.1/?approval","runId":"waits.1","call":"/","tool":"pay","kind":"approval","prompt":"Allow pay to run? It may make a change that cannot be undone.","schema":{"anyOf":[{"type":"boolean"},{"type":"object","properties":{"approved":{"type":"boolean"},"reason":{"type":"string"},"params":{"$ref":"#/$defs/params_edit"}},"required":["approved"]}],"$defs":{"params_edit":{"type":"object","properties":{"cents":{"type":"integer","minimum":-9007199254740991,"maximum":9007199254740991}},"required":["cents"],"additionalProperties":false}}},"params":{"cents":500},"state":"open","askedAt":1799182795744},"owner":"person"}');
CREATE TABLE toolscope_inbox_fill (session text NOT NULL);
CREATE TABLE "toolscope_inbox_migrations" (
  migration_id integer PRIMARY KEY NOT NULL,
  created_at datetime NOT NULL DEFAULT current_timestamp,
  name VARCHAR(255) NOT NULL
);
INSERT INTO "toolscope_inbox_migrations" VALUES(1,'2027-01-05 20:59:55','inbox');
CREATE TABLE toolscope_inbox_sessions (session text PRIMARY KEY, changed bigint NOT NULL, indexed bigint NOT NULL);
INSERT INTO "toolscope_inbox_sessions" VALUES('waits',1,1);
CREATE TABLE "toolscope_listing_migrations" (
  migration_id integer PRIMARY KEY NOT NULL,
  created_at datetime NOT NULL DEFAULT current_timestamp,
  name VARCHAR(255) NOT NULL
);
INSERT INTO "toolscope_listing_migrations" VALUES(1,'2027-01-05 20:59:55','listing');
CREATE TABLE toolscope_mail (session text NOT NULL, question text NOT NULL, asked bigint NOT NULL, body text, PRIMARY KEY (session, question, asked));
INSERT INTO "toolscope_mail" VALUES('paid','',125316497997373,NULL);
INSERT INTO "toolscope_mail" VALUES('paid#toolscope-program','request',0,'{"question":"request","askedAt":0,"reply":{"answer":{"version":1,"program":"Checkout","request":"{\"user\":\"Ada\",\"cents\":50}","incarnation":125316497997373}}}');
INSERT INTO "toolscope_mail" VALUES('paid#toolscope-program','result',3,'{"question":"result","askedAt":3,"reply":{"answer":{"version":1,"reply":"{\"_tag\":\"Success\",\"value\":\"paid 50\"}"}}}');
INSERT INTO "toolscope_mail" VALUES('waits','',53917007806303,NULL);
INSERT INTO "toolscope_mail" VALUES('waits#toolscope-program','request',0,'{"question":"request","askedAt":0,"reply":{"answer":{"version":1,"program":"Checkout","request":"{\"user\":\"Ada\",\"cents\":500}","incarnation":53917007806303}}}');
CREATE TABLE "toolscope_migrations" (
  migration_id integer PRIMARY KEY NOT NULL,
  created_at datetime NOT NULL DEFAULT current_timestamp,
  name VARCHAR(255) NOT NULL
);
INSERT INTO "toolscope_migrations" VALUES(1,'2027-01-05 20:59:55','log');
INSERT INTO "toolscope_migrations" VALUES(2,'2027-01-05 20:59:55','formats');
CREATE TABLE toolscope_secrets (id integer PRIMARY KEY, body text NOT NULL);
CREATE TABLE toolscope_sessions (id text PRIMARY KEY, owner integer NOT NULL, host text NOT NULL, pid integer NOT NULL, format integer, format_owner integer);
INSERT INTO "toolscope_sessions" VALUES('paid',641383016,'recorded',0,2,641383016);
INSERT INTO "toolscope_sessions" VALUES('waits',20566029,'recorded',0,2,20566029);
CREATE TABLE toolscope_ticks (session text NOT NULL, seq integer NOT NULL, time bigint NOT NULL, body text NOT NULL, owner integer NOT NULL, quiet integer, marks text, PRIMARY KEY (session, seq));
INSERT INTO "toolscope_ticks" VALUES('paid',0,1799182795607,'{"seq":0,"time":1799182795597,"age":15.552000000141561,"parts":[{"run":"paid.1","events":[],"starts":[0],"opened":{"plan":{"call":"pay","params":{"cents":50}},"contracts":{"pay":{"repeat":"never","commit":"atStart","failure":"maybe","interruption":"beforeCommit","asserted":"operator","effect":"destructive"}},"names":{},"settings":{"id":"paid.1","place":"paid.1","keys":"paid.1_3j80es9cjo3tugm5","questionIds":"paid.1","top":"paid.1","epoch":1,"rules":3,"drain":2000,"undo":5000,"timeout":30000,"concurrency":8,"isShared":false},"approvals":[]},"turn":{"of":"","after":[]}}],"marks":[{"op":"start","call":"d65869ca2403e2a6","hash":""}],"salt":"_3j80es9cjo3tugm5","rules":3,"isUnowned":true,"keeper":"program Checkout","format":2}',641383016,1,'[{"op":"start","call":"d65869ca2403e2a6","hash":""}]');
INSERT INTO "toolscope_ticks" VALUES('paid',1,1799182795628,'{"seq":1,"time":1799182795621,"age":40.067000000039116,"parts":[{"run":"paid.1","events":[{"type":"ended","node":0,"attempt":1,"end":{"end":"success"},"acted":"stuck","result":"success","effect":{"ordinal":0,"key":"paid.1_3j80es9cjo3tugm5/#0","order":2,"state":"committed","hasValue":false}}],"starts":[]}],"marks":[{"op":"forget","call":"d65869ca2403e2a6"}]}',641383016,1,'[{"op":"forget","call":"d65869ca2403e2a6"}]');
INSERT INTO "toolscope_ticks" VALUES('paid',2,1799182795641,'{"seq":2,"time":1799182795641,"age":59.200000000186265,"parts":[],"end":"succeeded"}',641383016,1,NULL);
INSERT INTO "toolscope_ticks" VALUES('waits',0,1799182795742,'{"seq":0,"time":1799182795741,"age":2.3549999999813735,"parts":[{"run":"waits.1","events":[],"starts":[],"opened":{"plan":{"call":"pay","params":{"cents":500}},"contracts":{"pay":{"repeat":"never","commit":"atStart","failure":"maybe","interruption":"beforeCommit","asserted":"operator","effect":"destructive"}},"names":{},"settings":{"id":"waits.1","place":"waits.1","keys":"waits.1_vvp7q53p1qoqm7bk","questionIds":"waits.1","top":"waits.1","epoch":1,"rules":3,"drain":2000,"undo":5000,"timeout":30000,"concurrency":8,"isShared":false},"approvals":[[0,"Allow pay to run? It may make a change that cannot be undone."]]},"turn":{"of":"","after":[]}}],"salt":"_vvp7q53p1qoqm7bk","rules":3,"isUnowned":true,"keeper":"program Checkout","format":2}',20566029,1,NULL);
INSERT INTO "toolscope_ticks" VALUES('waits',1,1799182795745,'{"seq":1,"time":1799182795744,"age":5.143999999854714,"parts":[{"run":"waits.1","events":[{"type":"question","node":0,"attempt":0,"ordinal":-1,"question":{"id":"waits.1/?approval","runId":"waits.1","call":"/","tool":"pay","kind":"approval","prompt":"Allow pay to run? It may make a change that cannot be undone.","schema":{"anyOf":[{"type":"boolean"},{"type":"object","properties":{"approved":{"type":"boolean"},"reason":{"type":"string"},"params":{"$ref":"#/$defs/params_edit"}},"required":["approved"]}],"$defs":{"params_edit":{"type":"object","properties":{"cents":{"type":"integer","minimum":-9007199254740991,"maximum":9007199254740991}},"required":["cents"],"additionalProperties":false}}},"params":{"cents":500},"state":"open","askedAt":1799182795744}}],"starts":[]}]}',20566029,NULL,NULL);
INSERT INTO "toolscope_ticks" VALUES('waits',2,1799182795746,'{"seq":2,"time":1799182795746,"age":6.486000000033528,"parts":[{"run":"waits.1","events":[{"type":"asks","node":0}],"starts":[]}]}',20566029,1,NULL);
CREATE TABLE toolscope_work (session text NOT NULL, service text NOT NULL, holder text, due bigint NOT NULL, warned integer NOT NULL, wanted bigint NOT NULL, served bigint NOT NULL, crashes integer NOT NULL, failures integer NOT NULL, PRIMARY KEY (session, service));
CREATE TABLE "toolscope_work_migrations" (
  migration_id integer PRIMARY KEY NOT NULL,
  created_at datetime NOT NULL DEFAULT current_timestamp,
  name VARCHAR(255) NOT NULL
);
INSERT INTO "toolscope_work_migrations" VALUES(1,'2027-01-05 20:59:55','work');
CREATE TABLE toolscope_writes (session text NOT NULL, id text NOT NULL, hash text NOT NULL, change text, state text NOT NULL, seq integer NOT NULL, time bigint NOT NULL, alive bigint NOT NULL, PRIMARY KEY (session, id, hash));
CREATE TABLE "toolscope_writes_migrations" (
  migration_id integer PRIMARY KEY NOT NULL,
  created_at datetime NOT NULL DEFAULT current_timestamp,
  name VARCHAR(255) NOT NULL
);
INSERT INTO "toolscope_writes_migrations" VALUES(1,'2027-01-05 20:59:55','writes');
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

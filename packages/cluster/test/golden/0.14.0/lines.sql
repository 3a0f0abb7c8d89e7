BEGIN TRANSACTION;
CREATE TABLE toolscope_inbox (session text NOT NULL, id text NOT NULL, kind text NOT NULL, state text NOT NULL, at bigint NOT NULL, person_at bigint NOT NULL, expires_at bigint NOT NULL, due bigint, keeper text NOT NULL, body text NOT NULL, PRIMARY KEY (session, id));
INSERT INTO "toolscope_inbox" VALUES('asks','712fb8384872a06e','approval','open',1799495416123,1799495416123,9007199254740991,NULL,'program Sale','{"id":"712fb8384872a06e","kind":"approval","session":"asks","runId":"asks.1","call":"/","tool":"sell","params":{"id":"asks"},"at":1799495416123,"question":{"id":"asks.1/?approval","runId":"asks.1","call":"/","tool":"sell","kind":"approval","prompt":"Allow sell to run? It may make a change that cannot be undone.","schema":{"anyOf":[{"type":"boolean"},{"type":"object","properties":{"approved":{"type":"boolean"},"reason":{"type":"string"},"params":{"$ref":"#/$defs/params_edit"}},"required":["approved"]}],"$defs":{"params_edit":{"type":"object","properties":{"id":{"type":"string"}},"required":["id"],"additionalProperties":false}}},"params":{"id":"asks"},"state":"open","askedAt":1799495416123},"owner":"person"}');
CREATE TABLE toolscope_inbox_fill (session text NOT NULL);
CREATE TABLE "toolscope_inbox_migrations" (
  migration_id integer PRIMARY KEY NOT NULL,
  created_at datetime NOT NULL DEFAULT current_timestamp,
  name VARCHAR(255) NOT NULL
);
INSERT INTO "toolscope_inbox_migrations" VALUES(1,'2027-01-09 11:50:15','inbox');
CREATE TABLE toolscope_inbox_sessions (session text PRIMARY KEY, changed bigint NOT NULL, indexed bigint NOT NULL);
INSERT INTO "toolscope_inbox_sessions" VALUES('asks',1,1);
CREATE TABLE "toolscope_listing_migrations" (
  migration_id integer PRIMARY KEY NOT NULL,
  created_at datetime NOT NULL DEFAULT current_timestamp,
  name VARCHAR(255) NOT NULL
);
INSERT INTO "toolscope_listing_migrations" VALUES(1,'2027-01-09 11:50:16','listing');
CREATE TABLE toolscope_mail (session text NOT NULL, question text NOT NULL, asked bigint NOT NULL, body text, PRIMARY KEY (session, question, asked));
INSERT INTO "toolscope_mail" VALUES('asks','',38882129774581,NULL);
INSERT INTO "toolscope_mail" VALUES('asks#toolscope-program','request',0,'{"question":"request","askedAt":0,"reply":{"answer":{"version":1,"program":"Sale","request":"\"chair\"","incarnation":38882129774581,"arrivedAt":1799495416046270,"keyDigest":"4c40b2f1f8eeafcc"}}}');
INSERT INTO "toolscope_mail" VALUES('4c40b2f1f8eeafcc#toolscope-line','01799495416046270ab0bd03692767a94',0,'{"question":"01799495416046270ab0bd03692767a94","askedAt":0,"reply":{"answer":{"version":1,"job":"asks","at":1799495416051}}}');
INSERT INTO "toolscope_mail" VALUES('z','',111096727192354,NULL);
INSERT INTO "toolscope_mail" VALUES('z#toolscope-program','request',0,'{"question":"request","askedAt":0,"reply":{"answer":{"version":1,"program":"Sale","request":"\"chair\"","incarnation":111096727192354,"arrivedAt":1799495416064998,"keyDigest":"4c40b2f1f8eeafcc"}}}');
INSERT INTO "toolscope_mail" VALUES('4c40b2f1f8eeafcc#toolscope-line','017994954160649987f4d2a4d596cad58',0,'{"question":"017994954160649987f4d2a4d596cad58","askedAt":0,"reply":{"answer":{"version":1,"job":"z","at":1799495416067}}}');
INSERT INTO "toolscope_mail" VALUES('y','',102545203423222,NULL);
INSERT INTO "toolscope_mail" VALUES('y#toolscope-program','request',0,'{"question":"request","askedAt":0,"reply":{"answer":{"version":1,"program":"Sale","request":"\"chair\"","incarnation":102545203423222,"arrivedAt":1799495416069125,"keyDigest":"4c40b2f1f8eeafcc"}}}');
INSERT INTO "toolscope_mail" VALUES('4c40b2f1f8eeafcc#toolscope-line','01799495416069125ccfd3d8192fec1d2',0,'{"question":"01799495416069125ccfd3d8192fec1d2","askedAt":0,"reply":{"answer":{"version":1,"job":"y","at":1799495416070}}}');
INSERT INTO "toolscope_mail" VALUES('4c40b2f1f8eeafcc#toolscope-line','00000000000000000ab0bd03692767a94',0,'{"question":"00000000000000000ab0bd03692767a94","askedAt":0,"reply":{"answer":{"version":1,"job":"asks","at":1799495416091}}}');
INSERT INTO "toolscope_mail" VALUES('a71c4b60aa03a4d0#toolscope-lines','4c40b2f1f8eeafcc',0,'{"question":"4c40b2f1f8eeafcc","askedAt":0,"reply":{"answer":{"version":1,"keyDigest":"4c40b2f1f8eeafcc"}}}');
CREATE TABLE "toolscope_migrations" (
  migration_id integer PRIMARY KEY NOT NULL,
  created_at datetime NOT NULL DEFAULT current_timestamp,
  name VARCHAR(255) NOT NULL
);
INSERT INTO "toolscope_migrations" VALUES(1,'2027-01-09 11:50:15','log');
INSERT INTO "toolscope_migrations" VALUES(2,'2027-01-09 11:50:15','formats');
CREATE TABLE toolscope_secrets (id integer PRIMARY KEY, body text NOT NULL);
CREATE TABLE toolscope_sessions (id text PRIMARY KEY, owner integer NOT NULL, host text NOT NULL, pid integer NOT NULL, format integer, format_owner integer);
INSERT INTO "toolscope_sessions" VALUES('asks',26577634,'recorded',0,2,26577634);
CREATE TABLE toolscope_ticks (session text NOT NULL, seq integer NOT NULL, time bigint NOT NULL, body text NOT NULL, owner integer NOT NULL, quiet integer, marks text, PRIMARY KEY (session, seq));
INSERT INTO "toolscope_ticks" VALUES('asks',0,1799495416120,'{"seq":0,"time":1799495416115,"age":12.132999999972526,"parts":[{"run":"asks.1","events":[],"starts":[],"opened":{"plan":{"call":"sell","params":{"id":"asks"}},"contracts":{"sell":{"repeat":"never","commit":"atStart","failure":"maybe","interruption":"beforeCommit","asserted":"operator","effect":"destructive"}},"names":{},"settings":{"id":"asks.1","place":"asks.1","keys":"asks.1_s9d0eb5q8fjae9os","questionIds":"asks.1","top":"asks.1","epoch":1,"rules":3,"drain":2000,"undo":5000,"timeout":30000,"concurrency":8,"isShared":false},"approvals":[[0,"Allow sell to run? It may make a change that cannot be undone."]]},"turn":{"of":"","after":[]}}],"salt":"_s9d0eb5q8fjae9os","seed":"_q1dv313a2mglnkvr","rules":3,"isUnowned":true,"keeper":"program Sale","format":2}',26577634,1,NULL);
INSERT INTO "toolscope_ticks" VALUES('asks',1,1799495416124,'{"seq":1,"time":1799495416124,"age":21.04700000002049,"parts":[{"run":"asks.1","events":[{"type":"question","node":0,"attempt":0,"ordinal":-1,"question":{"id":"asks.1/?approval","runId":"asks.1","call":"/","tool":"sell","kind":"approval","prompt":"Allow sell to run? It may make a change that cannot be undone.","schema":{"anyOf":[{"type":"boolean"},{"type":"object","properties":{"approved":{"type":"boolean"},"reason":{"type":"string"},"params":{"$ref":"#/$defs/params_edit"}},"required":["approved"]}],"$defs":{"params_edit":{"type":"object","properties":{"id":{"type":"string"}},"required":["id"],"additionalProperties":false}}},"params":{"id":"asks"},"state":"open","askedAt":1799495416123}}],"starts":[]}]}',26577634,NULL,NULL);
INSERT INTO "toolscope_ticks" VALUES('asks',2,1799495416127,'{"seq":2,"time":1799495416126,"age":23.097999999998137,"parts":[{"run":"asks.1","events":[{"type":"asks","node":0}],"starts":[]}]}',26577634,1,NULL);
CREATE TABLE toolscope_work (session text NOT NULL, service text NOT NULL, holder text, due bigint NOT NULL, warned integer NOT NULL, wanted bigint NOT NULL, served bigint NOT NULL, crashes integer NOT NULL, failures integer NOT NULL, PRIMARY KEY (session, service));
CREATE TABLE "toolscope_work_migrations" (
  migration_id integer PRIMARY KEY NOT NULL,
  created_at datetime NOT NULL DEFAULT current_timestamp,
  name VARCHAR(255) NOT NULL
);
INSERT INTO "toolscope_work_migrations" VALUES(1,'2027-01-09 11:50:16','work');
CREATE TABLE toolscope_writes (session text NOT NULL, id text NOT NULL, hash text NOT NULL, change text, state text NOT NULL, seq integer NOT NULL, time bigint NOT NULL, alive bigint NOT NULL, PRIMARY KEY (session, id, hash));
CREATE TABLE "toolscope_writes_migrations" (
  migration_id integer PRIMARY KEY NOT NULL,
  created_at datetime NOT NULL DEFAULT current_timestamp,
  name VARCHAR(255) NOT NULL
);
INSERT INTO "toolscope_writes_migrations" VALUES(1,'2027-01-09 11:50:15','writes');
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

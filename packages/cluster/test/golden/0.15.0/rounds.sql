BEGIN TRANSACTION;
CREATE TABLE toolscope_inbox (session text NOT NULL, id text NOT NULL, kind text NOT NULL, state text NOT NULL, at bigint NOT NULL, person_at bigint NOT NULL, expires_at bigint NOT NULL, due bigint, keeper text NOT NULL, body text NOT NULL, PRIMARY KEY (session, id));
CREATE TABLE toolscope_inbox_fill (session text NOT NULL);
CREATE TABLE "toolscope_inbox_migrations" (
  migration_id integer PRIMARY KEY NOT NULL,
  created_at datetime NOT NULL DEFAULT current_timestamp,
  name VARCHAR(255) NOT NULL
);
INSERT INTO "toolscope_inbox_migrations" VALUES(1,'2027-01-09 22:58:27','inbox');
CREATE TABLE toolscope_inbox_sessions (session text PRIMARY KEY, changed bigint NOT NULL, indexed bigint NOT NULL);
INSERT INTO "toolscope_inbox_sessions" VALUES('ada',7,7);
INSERT INTO "toolscope_inbox_sessions" VALUES('ada#toolscope-round-0__qj95d8qf98o8ctkc',1,1);
INSERT INTO "toolscope_inbox_sessions" VALUES('ada#toolscope-round-1__qj95d8qf98o8ctkc',1,1);
CREATE TABLE toolscope_jobs (position integer PRIMARY KEY AUTOINCREMENT, session text NOT NULL UNIQUE,
      changed bigint NOT NULL DEFAULT 1, indexed bigint NOT NULL DEFAULT 0, program text, status text, owner text);
INSERT INTO "toolscope_jobs" VALUES(1,'ada',14,14,'Savings','AwaitsSignal','');
CREATE TABLE "toolscope_jobs_migrations" (
  migration_id integer PRIMARY KEY NOT NULL,
  created_at datetime NOT NULL DEFAULT current_timestamp,
  name VARCHAR(255) NOT NULL
);
INSERT INTO "toolscope_jobs_migrations" VALUES(1,'2027-01-09 22:58:28','jobs');
CREATE TABLE "toolscope_listing_migrations" (
  migration_id integer PRIMARY KEY NOT NULL,
  created_at datetime NOT NULL DEFAULT current_timestamp,
  name VARCHAR(255) NOT NULL
);
INSERT INTO "toolscope_listing_migrations" VALUES(1,'2027-01-09 22:58:27','listing');
CREATE TABLE toolscope_mail (session text NOT NULL, question text NOT NULL, asked bigint NOT NULL, body text, PRIMARY KEY (session, question, asked));
INSERT INTO "toolscope_mail" VALUES('178b8856bdba1e64#toolscope-secrets','ffedaa399dcf7bf2',0,'{"question":"ffedaa399dcf7bf2","askedAt":0,"reply":{"answer":{"version":1,"secrets":[]}}}');
INSERT INTO "toolscope_mail" VALUES('ada','?signal 730a7c7f71dced21f09f10b340dbf28127acd1b45ae72ccd76924cf8685d8e5e',0,NULL);
INSERT INTO "toolscope_mail" VALUES('ada','?signal a9b21649fb4e7430875586df72396229469c5f414c650bf37a2a71f895694ea2',0,NULL);
INSERT INTO "toolscope_mail" VALUES('ada','',116627174732667,NULL);
INSERT INTO "toolscope_mail" VALUES('ada#toolscope-program','request',0,'{"question":"request","askedAt":0,"reply":{"answer":{"version":1,"program":"Savings","request":"0","incarnation":116627174732667}}}');
CREATE TABLE "toolscope_mail_migrations" (
  migration_id integer PRIMARY KEY NOT NULL,
  created_at datetime NOT NULL DEFAULT current_timestamp,
  name VARCHAR(255) NOT NULL
);
INSERT INTO "toolscope_mail_migrations" VALUES(1,'2027-01-09 22:58:28','unread');
CREATE TABLE "toolscope_migrations" (
  migration_id integer PRIMARY KEY NOT NULL,
  created_at datetime NOT NULL DEFAULT current_timestamp,
  name VARCHAR(255) NOT NULL
);
INSERT INTO "toolscope_migrations" VALUES(1,'2027-01-09 22:58:27','log');
INSERT INTO "toolscope_migrations" VALUES(2,'2027-01-09 22:58:27','formats');
CREATE TABLE toolscope_secrets (id integer PRIMARY KEY, body text NOT NULL);
CREATE TABLE toolscope_sessions (id text PRIMARY KEY, owner integer NOT NULL, host text NOT NULL, pid integer NOT NULL, format integer, format_owner integer);
INSERT INTO "toolscope_sessions" VALUES('ada',847234519,'recorded',0,7,847234519);
INSERT INTO "toolscope_sessions" VALUES('ada#toolscope-round-0__qj95d8qf98o8ctkc',847234515,'recorded',0,7,847234515);
INSERT INTO "toolscope_sessions" VALUES('ada#toolscope-round-1__qj95d8qf98o8ctkc',847234517,'recorded',0,7,847234517);
CREATE TABLE toolscope_ticks (session text NOT NULL, seq integer NOT NULL, time bigint NOT NULL, body text NOT NULL, owner integer NOT NULL, quiet integer, marks text, PRIMARY KEY (session, seq));
INSERT INTO "toolscope_ticks" VALUES('ada#toolscope-round-0__qj95d8qf98o8ctkc',0,1799535508506,'{"seq":0,"time":1799535508495,"age":29.67399999999907,"parts":[{"run":"ada.1","events":[],"starts":[0],"opened":{"plan":{"call":"signal deposit","params":{}},"contracts":{"signal deposit":{"asserted":"operator","effect":"none"}},"names":{},"settings":{"id":"ada.1","place":"ada.1","keys":"ada.1_qj95d8qf98o8ctkc","questionIds":"ada.1","top":"ada.1","epoch":1,"rules":4,"drain":2000,"undo":5000,"concurrency":8,"isShared":false},"approvals":[]},"turn":{"of":"","after":[]}}],"salt":"_qj95d8qf98o8ctkc","seed":"_33i7d64pgnjj0d5e","rules":4,"isUnowned":true,"keeper":"program Savings","format":2}',847234515,1,NULL);
INSERT INTO "toolscope_ticks" VALUES('ada#toolscope-round-0__qj95d8qf98o8ctkc',1,1799535508516,'{"seq":1,"time":1799535508516,"age":50.18700000003446,"parts":[],"turn":{"of":"ada.1@1","after":[],"run":"ada.1@1?0"}}',847234515,1,NULL);
INSERT INTO "toolscope_ticks" VALUES('ada#toolscope-round-0__qj95d8qf98o8ctkc',2,1799535508519,'{"seq":2,"time":1799535508518,"age":52.56099999998696,"parts":[{"run":"ada.1","events":[{"type":"question","node":0,"attempt":1,"ordinal":0,"question":{"id":"ada.1/?0","runId":"ada.1","call":"/","tool":"signal deposit","kind":"question","prompt":"the signal \"deposit\"","signal":"deposit","schema":{"type":"object","properties":{"entry":{"type":"string"},"value":{"type":"integer","minimum":-9007199254740991,"maximum":9007199254740991}},"required":["entry","value"],"additionalProperties":true},"state":"open","askedAt":1799535508518}}],"starts":[]}],"format":6}',847234515,NULL,NULL);
INSERT INTO "toolscope_ticks" VALUES('ada#toolscope-round-0__qj95d8qf98o8ctkc',3,1799535508521,'{"seq":3,"time":1799535508520,"age":54.73600000003353,"parts":[{"run":"ada.1","events":[{"type":"asks","node":0}],"starts":[]}]}',847234515,1,NULL);
INSERT INTO "toolscope_ticks" VALUES('ada#toolscope-round-0__qj95d8qf98o8ctkc',4,1799535508551,'{"seq":4,"time":1799535508551,"age":85.70299999997951,"parts":[{"run":"ada.1","events":[{"type":"reply","node":0,"question":"ada.1/?0","reply":{"_tag":"answer","json":{"entry":"?signal 730a7c7f71dced21f09f10b340dbf28127acd1b45ae72ccd76924cf8685d8e5e","value":1}}}],"starts":[]}]}',847234515,NULL,NULL);
INSERT INTO "toolscope_ticks" VALUES('ada#toolscope-round-0__qj95d8qf98o8ctkc',5,1799535508552,'{"seq":5,"time":1799535508552,"age":86.58200000005309,"parts":[{"run":"ada.1","events":[{"type":"answered","node":0}],"starts":[]}]}',847234515,1,NULL);
INSERT INTO "toolscope_ticks" VALUES('ada#toolscope-round-0__qj95d8qf98o8ctkc',6,1799535508574,'{"seq":6,"time":1799535508571,"age":105.97900000005029,"parts":[{"run":"ada.1","events":[{"type":"ended","node":0,"attempt":1,"end":{"end":"success","json":{"entry":"?signal 730a7c7f71dced21f09f10b340dbf28127acd1b45ae72ccd76924cf8685d8e5e","value":1,"taker":"e55770ccf9fb3929"}},"acted":"no","result":"success"}],"starts":[]}]}',847234515,1,NULL);
INSERT INTO "toolscope_ticks" VALUES('ada#toolscope-round-0__qj95d8qf98o8ctkc',7,1799535508584,'{"seq":7,"time":1799535508584,"age":118.76100000005681,"parts":[],"input":{"kind":"signal","place":"ada~?signal 730a7c7f71dced21f09f10b340dbf28127acd1b45ae72ccd76924cf8685d8e5e","value":{"entry":"?signal 730a7c7f71dced21f09f10b340dbf28127acd1b45ae72ccd76924cf8685d8e5e","taker":"e55770ccf9fb3929"}}}',847234515,1,NULL);
INSERT INTO "toolscope_ticks" VALUES('ada#toolscope-round-0__qj95d8qf98o8ctkc',8,1799535508608,'{"seq":8,"time":1799535508608,"age":118.76100000005681,"parts":[],"end":"succeeded"}',847234515,NULL,NULL);
INSERT INTO "toolscope_ticks" VALUES('ada#toolscope-round-1__qj95d8qf98o8ctkc',0,1799535508608,'{"seq":0,"time":1799535508608,"age":0,"parts":[],"isUnowned":true,"keeper":"program Savings","salt":"_qj95d8qf98o8ctkc","seed":"_33i7d64pgnjj0d5e","format":7,"rules":4,"round":{"number":1,"input":"1","ticksBefore":9,"lastMessage":0}}',847234515,NULL,NULL);
INSERT INTO "toolscope_ticks" VALUES('ada#toolscope-round-1__qj95d8qf98o8ctkc',1,1799535508648,'{"seq":1,"time":1799535508647,"age":1.2319999999599531,"parts":[{"run":"ada~round1.1","events":[],"starts":[0],"opened":{"plan":{"call":"signal deposit","params":{}},"contracts":{"signal deposit":{"asserted":"operator","effect":"none"}},"names":{},"settings":{"id":"ada~round1.1","place":"ada~round1.1","keys":"ada~round1.1_qj95d8qf98o8ctkc","questionIds":"ada~round1.1","top":"ada~round1.1","epoch":1,"rules":4,"drain":2000,"undo":5000,"concurrency":8,"isShared":false},"approvals":[]},"turn":{"of":"","after":[]}}],"isResumed":true,"keeper":"program Savings","format":2}',847234517,1,NULL);
INSERT INTO "toolscope_ticks" VALUES('ada#toolscope-round-1__qj95d8qf98o8ctkc',2,1799535508661,'{"seq":2,"time":1799535508661,"age":14.940000000060536,"parts":[],"turn":{"of":"ada~round1.1@1","after":[],"run":"ada~round1.1@1?0"}}',847234517,1,NULL);
INSERT INTO "toolscope_ticks" VALUES('ada#toolscope-round-1__qj95d8qf98o8ctkc',3,1799535508662,'{"seq":3,"time":1799535508662,"age":15.797999999951571,"parts":[{"run":"ada~round1.1","events":[{"type":"question","node":0,"attempt":1,"ordinal":0,"question":{"id":"ada~round1.1/?0","runId":"ada~round1.1","call":"/","tool":"signal deposit","kind":"question","prompt":"the signal \"deposit\"","signal":"deposit","schema":{"type":"object","properties":{"entry":{"type":"string"},"value":{"type":"integer","minimum":-9007199254740991,"maximum":9007199254740991}},"required":["entry","value"],"additionalProperties":true},"state":"open","askedAt":1799535508662}}],"starts":[]}],"format":6}',847234517,NULL,NULL);
INSERT INTO "toolscope_ticks" VALUES('ada#toolscope-round-1__qj95d8qf98o8ctkc',4,1799535508674,'{"seq":4,"time":1799535508672,"age":25.434000000008382,"parts":[{"run":"ada~round1.1","events":[{"type":"asks","node":0}],"starts":[]}]}',847234517,1,NULL);
INSERT INTO "toolscope_ticks" VALUES('ada#toolscope-round-1__qj95d8qf98o8ctkc',5,1799535508675,'{"seq":5,"time":1799535508674,"age":28.366999999969266,"parts":[{"run":"ada~round1.1","events":[{"type":"reply","node":0,"question":"ada~round1.1/?0","reply":{"_tag":"answer","json":{"entry":"?signal a9b21649fb4e7430875586df72396229469c5f414c650bf37a2a71f895694ea2","value":2}}}],"starts":[]}]}',847234517,NULL,NULL);
INSERT INTO "toolscope_ticks" VALUES('ada#toolscope-round-1__qj95d8qf98o8ctkc',6,1799535508675,'{"seq":6,"time":1799535508675,"age":28.59299999999348,"parts":[{"run":"ada~round1.1","events":[{"type":"answered","node":0}],"starts":[]}]}',847234517,1,NULL);
INSERT INTO "toolscope_ticks" VALUES('ada#toolscope-round-1__qj95d8qf98o8ctkc',7,1799535508696,'{"seq":7,"time":1799535508695,"age":49.35400000005029,"parts":[{"run":"ada~round1.1","events":[{"type":"ended","node":0,"attempt":1,"end":{"end":"success","json":{"entry":"?signal a9b21649fb4e7430875586df72396229469c5f414c650bf37a2a71f895694ea2","value":2,"taker":"19cf8dc64f311310"}},"acted":"no","result":"success"}],"starts":[]}]}',847234517,1,NULL);
INSERT INTO "toolscope_ticks" VALUES('ada#toolscope-round-1__qj95d8qf98o8ctkc',8,1799535508697,'{"seq":8,"time":1799535508697,"age":51.300000000046566,"parts":[],"input":{"kind":"signal","place":"ada~round1~?signal a9b21649fb4e7430875586df72396229469c5f414c650bf37a2a71f895694ea2","value":{"entry":"?signal a9b21649fb4e7430875586df72396229469c5f414c650bf37a2a71f895694ea2","taker":"19cf8dc64f311310"}}}',847234517,1,NULL);
INSERT INTO "toolscope_ticks" VALUES('ada#toolscope-round-1__qj95d8qf98o8ctkc',9,1799535508713,'{"seq":9,"time":1799535508713,"age":51.300000000046566,"parts":[],"end":"succeeded"}',847234517,NULL,NULL);
INSERT INTO "toolscope_ticks" VALUES('ada',0,1799535508713,'{"seq":0,"time":1799535508713,"age":0,"parts":[],"isUnowned":true,"keeper":"program Savings","salt":"_qj95d8qf98o8ctkc","seed":"_33i7d64pgnjj0d5e","format":7,"rules":4,"round":{"number":2,"input":"3","ticksBefore":19,"lastMessage":0}}',847234517,NULL,NULL);
INSERT INTO "toolscope_ticks" VALUES('ada',1,1799535508748,'{"seq":1,"time":1799535508748,"age":0.9959999999264255,"parts":[{"run":"ada~round2.1","events":[],"starts":[0],"opened":{"plan":{"call":"signal deposit","params":{}},"contracts":{"signal deposit":{"asserted":"operator","effect":"none"}},"names":{},"settings":{"id":"ada~round2.1","place":"ada~round2.1","keys":"ada~round2.1_qj95d8qf98o8ctkc","questionIds":"ada~round2.1","top":"ada~round2.1","epoch":1,"rules":4,"drain":2000,"undo":5000,"concurrency":8,"isShared":false},"approvals":[]},"turn":{"of":"","after":[]}}],"isResumed":true,"keeper":"program Savings","format":2}',847234519,1,NULL);
INSERT INTO "toolscope_ticks" VALUES('ada',2,1799535508761,'{"seq":2,"time":1799535508761,"age":14.285999999963678,"parts":[],"turn":{"of":"ada~round2.1@1","after":[],"run":"ada~round2.1@1?0"}}',847234519,1,NULL);
INSERT INTO "toolscope_ticks" VALUES('ada',3,1799535508770,'{"seq":3,"time":1799535508765,"age":18.081000000005588,"parts":[{"run":"ada~round2.1","events":[{"type":"question","node":0,"attempt":1,"ordinal":0,"question":{"id":"ada~round2.1/?0","runId":"ada~round2.1","call":"/","tool":"signal deposit","kind":"question","prompt":"the signal \"deposit\"","signal":"deposit","schema":{"type":"object","properties":{"entry":{"type":"string"},"value":{"type":"integer","minimum":-9007199254740991,"maximum":9007199254740991}},"required":["entry","value"],"additionalProperties":true},"state":"open","askedAt":1799535508765}}],"starts":[]}],"format":6}',847234519,NULL,NULL);
INSERT INTO "toolscope_ticks" VALUES('ada',4,1799535508775,'{"seq":4,"time":1799535508774,"age":27.46799999999348,"parts":[{"run":"ada~round2.1","events":[{"type":"asks","node":0}],"starts":[]}]}',847234519,1,NULL);
CREATE TABLE toolscope_work (session text NOT NULL, service text NOT NULL, holder text, due bigint NOT NULL, warned integer NOT NULL, wanted bigint NOT NULL, served bigint NOT NULL, crashes integer NOT NULL, failures integer NOT NULL, PRIMARY KEY (session, service));
CREATE TABLE "toolscope_work_migrations" (
  migration_id integer PRIMARY KEY NOT NULL,
  created_at datetime NOT NULL DEFAULT current_timestamp,
  name VARCHAR(255) NOT NULL
);
INSERT INTO "toolscope_work_migrations" VALUES(1,'2027-01-09 22:58:27','work');
CREATE TABLE toolscope_writes (session text NOT NULL, id text NOT NULL, hash text NOT NULL, change text, state text NOT NULL, seq integer NOT NULL, time bigint NOT NULL, alive bigint NOT NULL, PRIMARY KEY (session, id, hash));
CREATE TABLE "toolscope_writes_migrations" (
  migration_id integer PRIMARY KEY NOT NULL,
  created_at datetime NOT NULL DEFAULT current_timestamp,
  name VARCHAR(255) NOT NULL
);
INSERT INTO "toolscope_writes_migrations" VALUES(1,'2027-01-09 22:58:27','writes');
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
CREATE INDEX toolscope_jobs_stale ON toolscope_jobs (position) WHERE changed > indexed;
CREATE INDEX toolscope_jobs_by_program ON toolscope_jobs (program, position) WHERE program IS NOT NULL;
CREATE INDEX toolscope_jobs_by_status ON toolscope_jobs (program, status, position) WHERE program IS NOT NULL;
CREATE INDEX toolscope_jobs_by_owner ON toolscope_jobs (program, owner, position) WHERE owner <> '';
CREATE INDEX toolscope_jobs_unknown_owner ON toolscope_jobs (program, position) WHERE program IS NOT NULL AND owner IS NULL;
CREATE TRIGGER toolscope_jobs_request AFTER INSERT ON toolscope_mail FOR EACH ROW WHEN (NEW.question = 'request' AND NEW.session LIKE '%#toolscope-program') BEGIN INSERT INTO toolscope_jobs (session) VALUES (substr(NEW.session, 1, length(NEW.session) - 18)) ON CONFLICT (session) DO NOTHING; END;
CREATE TRIGGER toolscope_jobs_result AFTER INSERT ON toolscope_mail FOR EACH ROW WHEN (NEW.question = 'result' AND NEW.session LIKE '%#toolscope-program') BEGIN UPDATE toolscope_jobs SET changed = changed + 1 WHERE session = substr(NEW.session, 1, length(NEW.session) - 18); END;
CREATE TRIGGER toolscope_jobs_deletion AFTER DELETE ON toolscope_mail FOR EACH ROW WHEN (OLD.question = 'request' AND OLD.session LIKE '%#toolscope-program') BEGIN DELETE FROM toolscope_jobs WHERE session = substr(OLD.session, 1, length(OLD.session) - 18); END;
CREATE TRIGGER toolscope_jobs_first_run AFTER INSERT ON toolscope_sessions FOR EACH ROW WHEN (true) BEGIN UPDATE toolscope_jobs SET changed = changed + 1 WHERE session = NEW.id; END;
CREATE TRIGGER toolscope_jobs_run AFTER UPDATE OF owner, pid ON toolscope_sessions FOR EACH ROW WHEN (true) BEGIN UPDATE toolscope_jobs SET changed = changed + 1 WHERE session = NEW.id; END;
CREATE TRIGGER toolscope_jobs_first_wait AFTER INSERT ON toolscope_inbox_sessions FOR EACH ROW WHEN (true) BEGIN UPDATE toolscope_jobs SET changed = changed + 1 WHERE session = NEW.session; END;
CREATE TRIGGER toolscope_jobs_wait AFTER UPDATE OF changed ON toolscope_inbox_sessions FOR EACH ROW WHEN (true) BEGIN UPDATE toolscope_jobs SET changed = changed + 1 WHERE session = NEW.session; END;
CREATE INDEX toolscope_mail_unread ON toolscope_mail (session, question, asked) WHERE body IS NOT NULL;
DELETE FROM "sqlite_sequence";
INSERT INTO "sqlite_sequence" VALUES('toolscope_jobs',1);
COMMIT;

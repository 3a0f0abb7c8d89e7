BEGIN TRANSACTION;
CREATE TABLE toolscope_inbox (session text NOT NULL, id text NOT NULL, kind text NOT NULL, state text NOT NULL, at bigint NOT NULL, person_at bigint NOT NULL, expires_at bigint NOT NULL, due bigint, keeper text NOT NULL, body text NOT NULL, PRIMARY KEY (session, id));
INSERT INTO "toolscope_inbox" VALUES('broken','5a6ac2e64d44d74b','stalled','review',1799495866899,1799495866899,9007199254740991,NULL,'program Task#review','{"id":"5a6ac2e64d44d74b","session":"broken","runId":"","call":"","tool":"job","params":{},"kind":"stalled","at":1799495866899,"error":"bug","keeps":[],"canRetry":true,"owner":"person","why":"the runtime has stopped trying","review":"unfinished"}');
CREATE TABLE toolscope_inbox_fill (session text NOT NULL);
CREATE TABLE "toolscope_inbox_migrations" (
  migration_id integer PRIMARY KEY NOT NULL,
  created_at datetime NOT NULL DEFAULT current_timestamp,
  name VARCHAR(255) NOT NULL
);
INSERT INTO "toolscope_inbox_migrations" VALUES(1,'2027-01-09 11:57:46','inbox');
CREATE TABLE toolscope_inbox_sessions (session text PRIMARY KEY, changed bigint NOT NULL, indexed bigint NOT NULL);
INSERT INTO "toolscope_inbox_sessions" VALUES('waits',1,1);
INSERT INTO "toolscope_inbox_sessions" VALUES('broken',5,5);
INSERT INTO "toolscope_inbox_sessions" VALUES('of bob',1,1);
CREATE TABLE toolscope_jobs (position integer PRIMARY KEY AUTOINCREMENT, session text NOT NULL UNIQUE,
      changed bigint NOT NULL DEFAULT 1, indexed bigint NOT NULL DEFAULT 0, program text, status text, owner text);
INSERT INTO "toolscope_jobs" VALUES(1,'done',4,3,'Task','Succeeded','28e82b7f23820e876b411122a431db14');
INSERT INTO "toolscope_jobs" VALUES(2,'failed',5,4,'Task','Failed','28e82b7f23820e876b411122a431db14');
INSERT INTO "toolscope_jobs" VALUES(3,'waits',5,4,'Task','AwaitsSignal','28e82b7f23820e876b411122a431db14');
INSERT INTO "toolscope_jobs" VALUES(4,'queued',2,2,'Task','Queued','28e82b7f23820e876b411122a431db14');
INSERT INTO "toolscope_jobs" VALUES(5,'broken',9,8,'Task','AwaitsOperator','1a016b29f5fd0485ef4572afa6e38f7b');
INSERT INTO "toolscope_jobs" VALUES(6,'of bob',5,4,'Task','AwaitsSignal','1a016b29f5fd0485ef4572afa6e38f7b');
INSERT INTO "toolscope_jobs" VALUES(7,'other',4,3,'Other','Succeeded','');
CREATE TABLE "toolscope_jobs_migrations" (
  migration_id integer PRIMARY KEY NOT NULL,
  created_at datetime NOT NULL DEFAULT current_timestamp,
  name VARCHAR(255) NOT NULL
);
INSERT INTO "toolscope_jobs_migrations" VALUES(1,'2027-01-09 11:57:46','jobs');
CREATE TABLE "toolscope_listing_migrations" (
  migration_id integer PRIMARY KEY NOT NULL,
  created_at datetime NOT NULL DEFAULT current_timestamp,
  name VARCHAR(255) NOT NULL
);
INSERT INTO "toolscope_listing_migrations" VALUES(1,'2027-01-09 11:57:46','listing');
CREATE TABLE toolscope_mail (session text NOT NULL, question text NOT NULL, asked bigint NOT NULL, body text, PRIMARY KEY (session, question, asked));
INSERT INTO "toolscope_mail" VALUES('done','',115540820714459,NULL);
INSERT INTO "toolscope_mail" VALUES('done#toolscope-program','request',0,'{"question":"request","askedAt":0,"reply":{"answer":{"version":1,"program":"Task","request":"{\"user\":\"ada\",\"does\":\"succeed\"}","incarnation":115540820714459,"arrivedAt":1799495866562039,"keyDigest":"bf838bf725dbfa0e"}}}');
INSERT INTO "toolscope_mail" VALUES('done#toolscope-program','result',1,'{"question":"result","askedAt":1,"reply":{"answer":{"version":1,"reply":"{\"_tag\":\"Success\",\"value\":null}"}}}');
INSERT INTO "toolscope_mail" VALUES('failed','',39692788895529,NULL);
INSERT INTO "toolscope_mail" VALUES('failed#toolscope-program','request',0,'{"question":"request","askedAt":0,"reply":{"answer":{"version":1,"program":"Task","request":"{\"user\":\"ada\",\"does\":\"fail\"}","incarnation":39692788895529,"arrivedAt":1799495866668463,"keyDigest":"dab798246255c9ae"}}}');
INSERT INTO "toolscope_mail" VALUES('failed#toolscope-program','result',1,'{"question":"result","askedAt":1,"reply":{"answer":{"version":1,"reply":"{\"_tag\":\"Failure\",\"cause\":[{\"_tag\":\"Fail\",\"error\":\"no\"}]}"}}}');
INSERT INTO "toolscope_mail" VALUES('waits','',131380877299322,NULL);
INSERT INTO "toolscope_mail" VALUES('waits#toolscope-program','request',0,'{"question":"request","askedAt":0,"reply":{"answer":{"version":1,"program":"Task","request":"{\"user\":\"ada\",\"does\":\"wait\"}","incarnation":131380877299322,"arrivedAt":1799495866774463,"keyDigest":"86dbb0abb5c6f0c9"}}}');
INSERT INTO "toolscope_mail" VALUES('86dbb0abb5c6f0c9#toolscope-line','01799495866774463509572a7fac8df5c',0,'{"question":"01799495866774463509572a7fac8df5c","askedAt":0,"reply":{"answer":{"version":1,"job":"waits","at":1799495866776}}}');
INSERT INTO "toolscope_mail" VALUES('86dbb0abb5c6f0c9#toolscope-line','00000000000000000509572a7fac8df5c',0,'{"question":"00000000000000000509572a7fac8df5c","askedAt":0,"reply":{"answer":{"version":1,"job":"waits","at":1799495866780}}}');
INSERT INTO "toolscope_mail" VALUES('queued','',74336614258250,NULL);
INSERT INTO "toolscope_mail" VALUES('queued#toolscope-program','request',0,'{"question":"request","askedAt":0,"reply":{"answer":{"version":1,"program":"Task","request":"{\"user\":\"ada\",\"does\":\"wait\"}","incarnation":74336614258250,"arrivedAt":1799495866880960,"keyDigest":"86dbb0abb5c6f0c9"}}}');
INSERT INTO "toolscope_mail" VALUES('86dbb0abb5c6f0c9#toolscope-line','01799495866880960950264adc762e46d',0,'{"question":"01799495866880960950264adc762e46d","askedAt":0,"reply":{"answer":{"version":1,"job":"queued","at":1799495866882}}}');
INSERT INTO "toolscope_mail" VALUES('broken','',84717050014593,NULL);
INSERT INTO "toolscope_mail" VALUES('broken#toolscope-program','request',0,'{"question":"request","askedAt":0,"reply":{"answer":{"version":1,"program":"Task","request":"{\"user\":\"bob\",\"does\":\"die\"}","incarnation":84717050014593,"arrivedAt":1799495866885556,"keyDigest":"1397b4424d23e849"}}}');
INSERT INTO "toolscope_mail" VALUES('1397b4424d23e849#toolscope-line','01799495866885556e630c7300a5eee17',0,'{"question":"01799495866885556e630c7300a5eee17","askedAt":0,"reply":{"answer":{"version":1,"job":"broken","at":1799495866887}}}');
INSERT INTO "toolscope_mail" VALUES('6f685cfc1b570c99#toolscope-lines','86dbb0abb5c6f0c9',0,'{"question":"86dbb0abb5c6f0c9","askedAt":0,"reply":{"answer":{"version":1,"keyDigest":"86dbb0abb5c6f0c9"}}}');
INSERT INTO "toolscope_mail" VALUES('1397b4424d23e849#toolscope-line','00000000000000000e630c7300a5eee17',0,'{"question":"00000000000000000e630c7300a5eee17","askedAt":0,"reply":{"answer":{"version":1,"job":"broken","at":1799495866894}}}');
INSERT INTO "toolscope_mail" VALUES('broken#toolscope-inbox','waits job 0',0,'{"question":"waits job 0","askedAt":0,"reply":{"answer":{"for":"operator","why":"bug","writes":[],"since":1799495866898,"tries":1,"progress":0}}}');
INSERT INTO "toolscope_mail" VALUES('broken','stuck',0,'{"question":"stuck","askedAt":0,"reply":{"answer":null}}');
INSERT INTO "toolscope_mail" VALUES('broken#toolscope-inbox','stuck job 0',0,'{"question":"stuck job 0","askedAt":0,"reply":{"answer":{"at":1799495866899,"cause":"crashes","error":"bug","keeper":"program Task","progress":0}}}');
INSERT INTO "toolscope_mail" VALUES('of bob','',27430191149352,NULL);
INSERT INTO "toolscope_mail" VALUES('of bob#toolscope-program','request',0,'{"question":"request","askedAt":0,"reply":{"answer":{"version":1,"program":"Task","request":"{\"user\":\"bob\",\"does\":\"wait\"}","incarnation":27430191149352,"arrivedAt":1799495866992212,"keyDigest":"7c9f110f617f8694"}}}');
INSERT INTO "toolscope_mail" VALUES('7c9f110f617f8694#toolscope-line','017994958669922127a43e5847f94df3a',0,'{"question":"017994958669922127a43e5847f94df3a","askedAt":0,"reply":{"answer":{"version":1,"job":"of bob","at":1799495866993}}}');
INSERT INTO "toolscope_mail" VALUES('7c9f110f617f8694#toolscope-line','000000000000000007a43e5847f94df3a',0,'{"question":"000000000000000007a43e5847f94df3a","askedAt":0,"reply":{"answer":{"version":1,"job":"of bob","at":1799495866998}}}');
INSERT INTO "toolscope_mail" VALUES('other','',133076099090048,NULL);
INSERT INTO "toolscope_mail" VALUES('other#toolscope-program','request',0,'{"question":"request","askedAt":0,"reply":{"answer":{"version":1,"program":"Other","request":"\"\"","incarnation":133076099090048}}}');
INSERT INTO "toolscope_mail" VALUES('other#toolscope-program','result',1,'{"question":"result","askedAt":1,"reply":{"answer":{"version":1,"reply":"{\"_tag\":\"Success\",\"value\":null}"}}}');
INSERT INTO "toolscope_mail" VALUES('broken#toolscope-inbox','claim 5a6ac2e64d44d74b 0',0,'{"question":"claim 5a6ac2e64d44d74b 0","askedAt":0,"reply":{"answer":{"to":"tell","at":1799495867586}}}');
INSERT INTO "toolscope_mail" VALUES('broken#toolscope-inbox','told 5a6ac2e64d44d74b person0',0,'{"question":"told 5a6ac2e64d44d74b person0","askedAt":0,"reply":{"answer":null}}');
INSERT INTO "toolscope_mail" VALUES('broken#toolscope-inbox','done 5a6ac2e64d44d74b 0',0,'{"question":"done 5a6ac2e64d44d74b 0","askedAt":0,"reply":{"answer":{}}}');
CREATE TABLE "toolscope_migrations" (
  migration_id integer PRIMARY KEY NOT NULL,
  created_at datetime NOT NULL DEFAULT current_timestamp,
  name VARCHAR(255) NOT NULL
);
INSERT INTO "toolscope_migrations" VALUES(1,'2027-01-09 11:57:46','log');
INSERT INTO "toolscope_migrations" VALUES(2,'2027-01-09 11:57:46','formats');
CREATE TABLE toolscope_secrets (id integer PRIMARY KEY, body text NOT NULL);
CREATE TABLE toolscope_sessions (id text PRIMARY KEY, owner integer NOT NULL, host text NOT NULL, pid integer NOT NULL, format integer, format_owner integer);
INSERT INTO "toolscope_sessions" VALUES('done',966460461,'host',0,2,966460461);
INSERT INTO "toolscope_sessions" VALUES('failed',950600373,'host',0,2,950600373);
INSERT INTO "toolscope_sessions" VALUES('waits',134860832,'host',0,6,134860832);
INSERT INTO "toolscope_sessions" VALUES('broken',709998429,'host',0,2,709998429);
INSERT INTO "toolscope_sessions" VALUES('of bob',989590816,'host',0,6,989590816);
INSERT INTO "toolscope_sessions" VALUES('other',708283934,'host',0,2,708283934);
CREATE TABLE toolscope_ticks (session text NOT NULL, seq integer NOT NULL, time bigint NOT NULL, body text NOT NULL, owner integer NOT NULL, quiet integer, marks text, PRIMARY KEY (session, seq));
INSERT INTO "toolscope_ticks" VALUES('done',0,1799495866572,'{"seq":0,"time":1799495866572,"age":0.2029999999795109,"parts":[],"salt":"_91o9it2grt3qamg6","seed":"_qkc9lam51il96l33","rules":3,"job":{"isPlain":true,"owner":"731557913b0f504ee500278bb983c6b0e4c08defe2381bfc1ae426e65e1ce5d2"},"keeper":"program Task","end":"succeeded","format":2}',966460461,1,NULL);
INSERT INTO "toolscope_ticks" VALUES('failed',0,1799495866677,'{"seq":0,"time":1799495866677,"age":0.20100000000093132,"parts":[],"salt":"_mt90erjh3cd6r8o8","seed":"_mqeefc5qt4avpl4e","rules":3,"job":{"isPlain":true,"owner":"da857b80137d568cd852a50a33077e8fdb4f5506ba98f4db97a9bde61f067097"},"keeper":"program Task","end":"failed","format":2}',950600373,1,NULL);
INSERT INTO "toolscope_ticks" VALUES('waits',0,1799495866784,'{"seq":0,"time":1799495866784,"age":0.7979999999515712,"parts":[{"run":"waits.1","events":[],"starts":[0],"opened":{"plan":{"call":"signal go","params":{}},"contracts":{"signal go":{"asserted":"operator","effect":"none"}},"names":{},"settings":{"id":"waits.1","place":"waits.1","keys":"waits.1_c9vrcr9odj44hsb4","questionIds":"waits.1","top":"waits.1","epoch":1,"rules":3,"drain":2000,"undo":5000,"concurrency":8,"isShared":false},"approvals":[]},"turn":{"of":"","after":[]}}],"salt":"_c9vrcr9odj44hsb4","seed":"_bgvrik0jjnnbllod","rules":3,"job":{"isPlain":true,"owner":"49b980b0386596f8d7a6a863e0e5e2f94ee456a6391b3cf5fb9d1f753d009854"},"keeper":"program Task","format":2}',134860832,1,NULL);
INSERT INTO "toolscope_ticks" VALUES('waits',1,1799495866785,'{"seq":1,"time":1799495866785,"age":2.2789999999804422,"parts":[],"turn":{"of":"waits.1@1","after":[],"run":"waits.1@1?0"}}',134860832,1,NULL);
INSERT INTO "toolscope_ticks" VALUES('waits',2,1799495866786,'{"seq":2,"time":1799495866786,"age":2.615999999921769,"parts":[{"run":"waits.1","events":[{"type":"question","node":0,"attempt":1,"ordinal":0,"question":{"id":"waits.1/?0","runId":"waits.1","call":"/","tool":"signal go","kind":"question","prompt":"the signal \"go\"","signal":"go","schema":{"type":"object","properties":{"entry":{"type":"string"},"value":{"type":"null"}},"required":["entry","value"],"additionalProperties":true},"state":"open","askedAt":1799495866786}}],"starts":[]}],"format":6}',134860832,NULL,NULL);
INSERT INTO "toolscope_ticks" VALUES('waits',3,1799495866786,'{"seq":3,"time":1799495866786,"age":2.802999999956228,"parts":[{"run":"waits.1","events":[{"type":"asks","node":0}],"starts":[]}]}',134860832,1,NULL);
INSERT INTO "toolscope_ticks" VALUES('broken',0,1799495866896,'{"seq":0,"time":1799495866896,"age":0.19000000006053597,"parts":[],"salt":"_110upfp21jd3n5dp","seed":"_etb9p33v6taksj46","rules":3,"job":{"isPlain":true,"owner":"87d87f6cc698b2b0fa97a6778622023fb76954e11c5f7c3808af60d1763a87cb"},"keeper":"program Task","end":"died","format":2}',709998429,1,NULL);
INSERT INTO "toolscope_ticks" VALUES('of bob',0,1799495867001,'{"seq":0,"time":1799495867001,"age":0.709000000031665,"parts":[{"run":"of bob.1","events":[],"starts":[0],"opened":{"plan":{"call":"signal go","params":{}},"contracts":{"signal go":{"asserted":"operator","effect":"none"}},"names":{},"settings":{"id":"of bob.1","place":"of bob.1","keys":"of bob.1_rn4qi5540rsvca7g","questionIds":"of bob.1","top":"of bob.1","epoch":1,"rules":3,"drain":2000,"undo":5000,"concurrency":8,"isShared":false},"approvals":[]},"turn":{"of":"","after":[]}}],"salt":"_rn4qi5540rsvca7g","seed":"_mgd3jdpi16p8d7fn","rules":3,"job":{"isPlain":true,"owner":"1abc629a6c617e74107d19aa41ef381c036dc4e5c7958fbde761f16b555a2b55"},"keeper":"program Task","format":2}',989590816,1,NULL);
INSERT INTO "toolscope_ticks" VALUES('of bob',1,1799495867002,'{"seq":1,"time":1799495867002,"age":1.8240000000223517,"parts":[],"turn":{"of":"of bob.1@1","after":[],"run":"of bob.1@1?0"}}',989590816,1,NULL);
INSERT INTO "toolscope_ticks" VALUES('of bob',2,1799495867002,'{"seq":2,"time":1799495867002,"age":2.0640000000130385,"parts":[{"run":"of bob.1","events":[{"type":"question","node":0,"attempt":1,"ordinal":0,"question":{"id":"of bob.1/?0","runId":"of bob.1","call":"/","tool":"signal go","kind":"question","prompt":"the signal \"go\"","signal":"go","schema":{"type":"object","properties":{"entry":{"type":"string"},"value":{"type":"null"}},"required":["entry","value"],"additionalProperties":true},"state":"open","askedAt":1799495867002}}],"starts":[]}],"format":6}',989590816,NULL,NULL);
INSERT INTO "toolscope_ticks" VALUES('of bob',3,1799495867002,'{"seq":3,"time":1799495867002,"age":2.231000000028871,"parts":[{"run":"of bob.1","events":[{"type":"asks","node":0}],"starts":[]}]}',989590816,1,NULL);
INSERT INTO "toolscope_ticks" VALUES('other',0,1799495867105,'{"seq":0,"time":1799495867105,"age":0.22099999990314245,"parts":[],"salt":"_i6qhi7a8onvvj5rv","seed":"_t963hmbbn74q6b9u","rules":3,"isUnowned":true,"keeper":"program Other","end":"succeeded","format":2}',708283934,1,NULL);
CREATE TABLE toolscope_work (session text NOT NULL, service text NOT NULL, holder text, due bigint NOT NULL, warned integer NOT NULL, wanted bigint NOT NULL, served bigint NOT NULL, crashes integer NOT NULL, failures integer NOT NULL, PRIMARY KEY (session, service));
CREATE TABLE "toolscope_work_migrations" (
  migration_id integer PRIMARY KEY NOT NULL,
  created_at datetime NOT NULL DEFAULT current_timestamp,
  name VARCHAR(255) NOT NULL
);
INSERT INTO "toolscope_work_migrations" VALUES(1,'2027-01-09 11:57:46','work');
CREATE TABLE toolscope_writes (session text NOT NULL, id text NOT NULL, hash text NOT NULL, change text, state text NOT NULL, seq integer NOT NULL, time bigint NOT NULL, alive bigint NOT NULL, PRIMARY KEY (session, id, hash));
CREATE TABLE "toolscope_writes_migrations" (
  migration_id integer PRIMARY KEY NOT NULL,
  created_at datetime NOT NULL DEFAULT current_timestamp,
  name VARCHAR(255) NOT NULL
);
INSERT INTO "toolscope_writes_migrations" VALUES(1,'2027-01-09 11:57:46','writes');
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
DELETE FROM "sqlite_sequence";
INSERT INTO "sqlite_sequence" VALUES('toolscope_jobs',7);
COMMIT;

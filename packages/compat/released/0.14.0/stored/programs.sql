SELECT pg_catalog.set_config('search_path', '', false);
CREATE FUNCTION public.toolscope_inbox_deletion() RETURNS trigger
    LANGUAGE plpgsql
    AS $$ BEGIN DELETE FROM toolscope_inbox_sessions WHERE session = OLD.id;
     DELETE FROM toolscope_inbox WHERE session = OLD.id;
     DELETE FROM toolscope_mail WHERE session = OLD.id || '#toolscope-inbox'; RETURN NULL; END $$;
CREATE FUNCTION public.toolscope_inbox_record() RETURNS trigger
    LANGUAGE plpgsql
    AS $$ BEGIN 
  INSERT INTO toolscope_inbox_sessions (session, changed, indexed) VALUES (substr(NEW.session, 1, length(NEW.session) - 16), 1, 0)
  ON CONFLICT (session) DO UPDATE SET changed = toolscope_inbox_sessions.changed + 1; RETURN NULL; END $$;
CREATE FUNCTION public.toolscope_inbox_refusal() RETURNS trigger
    LANGUAGE plpgsql
    AS $$ BEGIN UPDATE toolscope_inbox_sessions SET changed = changed + 1 WHERE session = OLD.session; RETURN NULL; END $$;
CREATE FUNCTION public.toolscope_inbox_reply() RETURNS trigger
    LANGUAGE plpgsql
    AS $$ BEGIN 
  INSERT INTO toolscope_inbox_sessions (session, changed, indexed) VALUES (NEW.session, 1, 0)
  ON CONFLICT (session) DO UPDATE SET changed = toolscope_inbox_sessions.changed + 1; RETURN NULL; END $$;
CREATE FUNCTION public.toolscope_inbox_tick() RETURNS trigger
    LANGUAGE plpgsql
    AS $$ BEGIN 
  INSERT INTO toolscope_inbox_sessions (session, changed, indexed) VALUES (NEW.session, 1, 0)
  ON CONFLICT (session) DO UPDATE SET changed = toolscope_inbox_sessions.changed + 1; RETURN NULL; END $$;
CREATE FUNCTION public.toolscope_jobs_deletion() RETURNS trigger
    LANGUAGE plpgsql
    AS $$ BEGIN DELETE FROM toolscope_jobs WHERE session = substr(OLD.session, 1, length(OLD.session) - 18); RETURN NULL; END $$;
CREATE FUNCTION public.toolscope_jobs_first_run() RETURNS trigger
    LANGUAGE plpgsql
    AS $$ BEGIN UPDATE toolscope_jobs SET changed = changed + 1 WHERE session = NEW.id; RETURN NULL; END $$;
CREATE FUNCTION public.toolscope_jobs_first_wait() RETURNS trigger
    LANGUAGE plpgsql
    AS $$ BEGIN UPDATE toolscope_jobs SET changed = changed + 1 WHERE session = NEW.session; RETURN NULL; END $$;
CREATE FUNCTION public.toolscope_jobs_request() RETURNS trigger
    LANGUAGE plpgsql
    AS $$ BEGIN INSERT INTO toolscope_jobs (session) VALUES (substr(NEW.session, 1, length(NEW.session) - 18)) ON CONFLICT (session) DO NOTHING; RETURN NULL; END $$;
CREATE FUNCTION public.toolscope_jobs_result() RETURNS trigger
    LANGUAGE plpgsql
    AS $$ BEGIN UPDATE toolscope_jobs SET changed = changed + 1 WHERE session = substr(NEW.session, 1, length(NEW.session) - 18); RETURN NULL; END $$;
CREATE FUNCTION public.toolscope_jobs_run() RETURNS trigger
    LANGUAGE plpgsql
    AS $$ BEGIN UPDATE toolscope_jobs SET changed = changed + 1 WHERE session = NEW.id; RETURN NULL; END $$;
CREATE FUNCTION public.toolscope_jobs_wait() RETURNS trigger
    LANGUAGE plpgsql
    AS $$ BEGIN UPDATE toolscope_jobs SET changed = changed + 1 WHERE session = NEW.session; RETURN NULL; END $$;
CREATE FUNCTION public.toolscope_work_deletion() RETURNS trigger
    LANGUAGE plpgsql
    AS $$ BEGIN DELETE FROM toolscope_work WHERE session = OLD.id; RETURN NULL; END $$;
CREATE FUNCTION public.toolscope_work_format() RETURNS trigger
    LANGUAGE plpgsql
    AS $$ BEGIN RAISE EXCEPTION 'a newer version of Toolscope has written this session, and continues it: update Toolscope'; RETURN NULL; END $$;
CREATE FUNCTION public.toolscope_writes_deletion() RETURNS trigger
    LANGUAGE plpgsql
    AS $$ BEGIN DELETE FROM toolscope_writes WHERE session = OLD.id; RETURN NULL; END $$;
CREATE FUNCTION public.toolscope_writes_tick() RETURNS trigger
    LANGUAGE plpgsql
    SET enable_seqscan TO 'off'
    AS $$
  DECLARE marks jsonb := CAST(NEW.marks AS jsonb); op text; mark jsonb;
  BEGIN
    FOREACH op IN ARRAY ARRAY['start', 'forget', 'done', 'troubled', 'undo'] LOOP
      FOR i IN 0 .. jsonb_array_length(marks) - 1 LOOP
        mark := marks -> i;
        CONTINUE WHEN mark ->> 'op' IS DISTINCT FROM op;
        IF op = 'start' THEN
          INSERT INTO toolscope_writes (session, id, hash, change, state, seq, time, alive)
          VALUES (NEW.session, mark ->> 'call', mark ->> 'hash', mark ->> 'change', 'running', NEW.seq, NEW.time, CAST(extract(epoch FROM clock_timestamp()) AS bigint))
          ON CONFLICT (session, id, hash) DO UPDATE SET state = 'running', seq = excluded.seq, time = excluded.time, alive = excluded.alive;
        ELSIF op = 'forget' THEN
          DELETE FROM toolscope_writes WHERE session = NEW.session AND id = mark ->> 'call';
        ELSIF op = 'undo' THEN
          UPDATE toolscope_writes SET state = 'troubled', seq = NEW.seq WHERE session = NEW.session AND change = mark ->> 'change';
        ELSE
          UPDATE toolscope_writes SET state = op, seq = NEW.seq, time = NEW.time WHERE session = NEW.session AND id = mark ->> 'call';
        END IF;
      END LOOP;
    END LOOP;
    IF EXISTS (SELECT 1 FROM toolscope_mail WHERE session = NEW.session || '#toolscope-inbox' AND question LIKE 'cutOff %') THEN
      UPDATE toolscope_inbox_sessions SET changed = changed + 1 WHERE session = NEW.session;
    END IF;
    RETURN NULL;
  END $$;
CREATE TABLE public.toolscope_cluster_locks (
    shard_id character varying(50) NOT NULL,
    address character varying(255) NOT NULL,
    acquired_at timestamp without time zone NOT NULL
);
CREATE TABLE public.toolscope_cluster_messages (
    id bigint NOT NULL,
    rowid bigint NOT NULL,
    message_id character varying(255),
    shard_id character varying(50) NOT NULL,
    entity_type character varying(150) NOT NULL,
    entity_id character varying(255) NOT NULL,
    kind integer NOT NULL,
    tag character varying(50),
    payload text,
    headers text,
    trace_id character varying(32),
    span_id character varying(16),
    sampled boolean,
    processed boolean DEFAULT false NOT NULL,
    request_id bigint NOT NULL,
    reply_id bigint,
    last_reply_id bigint,
    last_read timestamp without time zone,
    deliver_at bigint
);
CREATE SEQUENCE public.toolscope_cluster_messages_rowid_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1;
ALTER SEQUENCE public.toolscope_cluster_messages_rowid_seq OWNED BY public.toolscope_cluster_messages.rowid;
CREATE TABLE public.toolscope_cluster_migrations (
    migration_id integer NOT NULL,
    created_at timestamp with time zone DEFAULT now() NOT NULL,
    name text NOT NULL
);
CREATE TABLE public.toolscope_cluster_replies (
    id bigint NOT NULL,
    rowid bigint NOT NULL,
    kind integer,
    request_id bigint NOT NULL,
    payload text NOT NULL,
    sequence integer,
    acked boolean DEFAULT false NOT NULL
);
CREATE SEQUENCE public.toolscope_cluster_replies_rowid_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1;
ALTER SEQUENCE public.toolscope_cluster_replies_rowid_seq OWNED BY public.toolscope_cluster_replies.rowid;
CREATE TABLE public.toolscope_cluster_runner_migrations (
    migration_id integer NOT NULL,
    created_at timestamp with time zone DEFAULT now() NOT NULL,
    name text NOT NULL
);
CREATE TABLE public.toolscope_cluster_runners (
    machine_id integer NOT NULL,
    address character varying(255) NOT NULL,
    runner text NOT NULL,
    healthy boolean DEFAULT true NOT NULL,
    last_heartbeat timestamp without time zone DEFAULT now() NOT NULL
);
CREATE SEQUENCE public.toolscope_cluster_runners_machine_id_seq
    AS integer
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1;
ALTER SEQUENCE public.toolscope_cluster_runners_machine_id_seq OWNED BY public.toolscope_cluster_runners.machine_id;
CREATE TABLE public.toolscope_inbox (
    session text NOT NULL,
    id text NOT NULL,
    kind text NOT NULL,
    state text NOT NULL,
    at bigint NOT NULL,
    person_at bigint NOT NULL,
    expires_at bigint NOT NULL,
    due bigint,
    keeper text NOT NULL,
    body text NOT NULL
);
CREATE TABLE public.toolscope_inbox_fill (
    session text NOT NULL
);
CREATE TABLE public.toolscope_inbox_migrations (
    migration_id integer NOT NULL,
    created_at timestamp with time zone DEFAULT now() NOT NULL,
    name text NOT NULL
);
CREATE TABLE public.toolscope_inbox_sessions (
    session text NOT NULL,
    changed bigint NOT NULL,
    indexed bigint NOT NULL
);
CREATE TABLE public.toolscope_jobs (
    "position" bigint NOT NULL,
    session text NOT NULL,
    changed bigint DEFAULT 1 NOT NULL,
    indexed bigint DEFAULT 0 NOT NULL,
    program text,
    status text,
    owner text
);
CREATE TABLE public.toolscope_jobs_migrations (
    migration_id integer NOT NULL,
    created_at timestamp with time zone DEFAULT now() NOT NULL,
    name text NOT NULL
);
ALTER TABLE public.toolscope_jobs ALTER COLUMN "position" ADD GENERATED BY DEFAULT AS IDENTITY (
    SEQUENCE NAME public.toolscope_jobs_position_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1
);
CREATE TABLE public.toolscope_listing_migrations (
    migration_id integer NOT NULL,
    created_at timestamp with time zone DEFAULT now() NOT NULL,
    name text NOT NULL
);
CREATE TABLE public.toolscope_mail (
    session text NOT NULL,
    question text NOT NULL,
    asked bigint NOT NULL,
    body text
);
CREATE TABLE public.toolscope_marks_migrations (
    migration_id integer NOT NULL,
    created_at timestamp with time zone DEFAULT now() NOT NULL,
    name text NOT NULL
);
CREATE TABLE public.toolscope_migrations (
    migration_id integer NOT NULL,
    created_at timestamp with time zone DEFAULT now() NOT NULL,
    name text NOT NULL
);
CREATE TABLE public.toolscope_secrets (
    id integer NOT NULL,
    body text NOT NULL
);
CREATE TABLE public.toolscope_sessions (
    id text NOT NULL,
    owner integer NOT NULL,
    host text NOT NULL,
    pid integer NOT NULL,
    format integer,
    format_owner integer
);
CREATE TABLE public.toolscope_ticks (
    session text NOT NULL,
    seq integer NOT NULL,
    "time" bigint NOT NULL,
    body text NOT NULL,
    owner integer NOT NULL,
    quiet integer,
    marks text
);
CREATE TABLE public.toolscope_work (
    session text NOT NULL,
    service text NOT NULL,
    holder text,
    due bigint NOT NULL,
    warned integer NOT NULL,
    wanted bigint NOT NULL,
    served bigint NOT NULL,
    crashes integer NOT NULL,
    failures integer NOT NULL
);
CREATE TABLE public.toolscope_work_migrations (
    migration_id integer NOT NULL,
    created_at timestamp with time zone DEFAULT now() NOT NULL,
    name text NOT NULL
);
CREATE TABLE public.toolscope_writes (
    session text NOT NULL,
    id text NOT NULL,
    hash text NOT NULL,
    change text,
    state text NOT NULL,
    seq integer NOT NULL,
    "time" bigint NOT NULL,
    alive bigint NOT NULL
);
CREATE TABLE public.toolscope_writes_migrations (
    migration_id integer NOT NULL,
    created_at timestamp with time zone DEFAULT now() NOT NULL,
    name text NOT NULL
);
ALTER TABLE ONLY public.toolscope_cluster_messages ALTER COLUMN rowid SET DEFAULT nextval('public.toolscope_cluster_messages_rowid_seq'::regclass);
ALTER TABLE ONLY public.toolscope_cluster_replies ALTER COLUMN rowid SET DEFAULT nextval('public.toolscope_cluster_replies_rowid_seq'::regclass);
ALTER TABLE ONLY public.toolscope_cluster_runners ALTER COLUMN machine_id SET DEFAULT nextval('public.toolscope_cluster_runners_machine_id_seq'::regclass);
INSERT INTO public.toolscope_cluster_messages VALUES (264543143192432640, 1, NULL, 'default:108', 'Parcel', 'signal', 0, 'Run', '{"request":"{\"kind\":\"signal\",\"customer\":\"ada\"}","incarnation":73092269024666}', '{}', NULL, NULL, NULL, true, 264543143192432640, NULL, 264543143351816192, '2027-01-09 22:47:47.245916', NULL);
INSERT INTO public.toolscope_cluster_messages VALUES (264543143699943424, 2, NULL, 'default:85', 'Parcel', 'queued', 0, 'Run', '{"request":"{\"kind\":\"plain\",\"customer\":\"ada\"}","incarnation":112585785151305}', '{}', NULL, NULL, NULL, true, 264543143699943424, NULL, 264543143750275072, '2027-01-09 22:47:47.366225', NULL);
INSERT INTO public.toolscope_cluster_messages VALUES (264543144182288384, 3, NULL, 'default:210', 'Parcel', 'late', 0, 'Run', '{"request":"{\"kind\":\"late\",\"customer\":\"late\"}","incarnation":33762540153764}', '{}', NULL, NULL, NULL, true, 264543144182288384, NULL, 264543144350060544, '2027-01-09 22:47:47.481347', NULL);
INSERT INTO public.toolscope_cluster_messages VALUES (264543145197309952, 6, NULL, 'default:200', 'Parcel', 'child', 0, 'Run', '{"request":"{\"kind\":\"signal\",\"customer\":\"child\"}","incarnation":58457555504300}', '{}', 'bb104aa9d9574bc0d3c7d1784c248263', '21dde36ccf305a0d', true, true, 264543145197309952, NULL, 264543145339916288, '2027-01-09 22:47:47.723227', NULL);
INSERT INTO public.toolscope_cluster_messages VALUES (264543145113423872, 5, NULL, 'default:30', 'Parcel', 'parent', 0, 'Run', '{"request":"{\"kind\":\"parent\",\"customer\":\"parent\"}","incarnation":56846743588783}', '{}', NULL, NULL, NULL, true, 264543145113423872, NULL, 264543145411219456, '2027-01-09 22:47:47.703479', NULL);
INSERT INTO public.toolscope_cluster_messages VALUES (264543145612546048, 7, NULL, 'default:219', 'Parcel', 'failed', 0, 'Run', '{"request":"{\"kind\":\"failed\",\"customer\":\"failed\"}","incarnation":37563837994613}', '{}', NULL, NULL, NULL, true, 264543145612546048, NULL, 264543145709015040, '2027-01-09 22:47:47.821718', NULL);
INSERT INTO public.toolscope_cluster_messages VALUES (264543146082308096, 8, NULL, 'default:289', 'Parcel', 'stopped', 0, 'Run', '{"request":"{\"kind\":\"signal\",\"customer\":\"stopped\"}","incarnation":69450396179360}', '{}', NULL, NULL, NULL, true, 264543146082308096, NULL, 264543146287828992, '2027-01-09 22:47:47.934597', NULL);
INSERT INTO public.toolscope_cluster_messages VALUES (264543146564653056, 9, NULL, 'default:289', 'Parcel', 'stopped', 0, 'Stop', 'null', '{}', 'dbf7b35de9ef71b5b9ae6858b12a5a45', 'dc96aa467f809bb1', true, true, 264543146564653056, NULL, 264543146631761920, '2027-01-09 22:47:48.052193', NULL);
INSERT INTO public.toolscope_cluster_messages VALUES (264543147680337920, 10, NULL, 'default:289', 'Parcel', 'stopped', 0, 'Stop', 'null', '{}', '1b84510cdbe29d7e7fb49d7ee9559373', '10a73d123a071ba7', true, true, 264543147680337920, NULL, 264543147734863872, '2027-01-09 22:47:48.316661', NULL);
INSERT INTO public.toolscope_cluster_messages VALUES (264543147739058176, 11, NULL, 'default:289', 'Parcel', 'stopped', 0, 'Run', '{"request":"{\"kind\":\"signal\",\"customer\":\"stopped\"}","incarnation":69450396179360}', '{}', NULL, NULL, NULL, true, 264543147739058176, NULL, 264543147848110080, '2027-01-09 22:47:48.329404', NULL);
INSERT INTO public.toolscope_cluster_messages VALUES (264543144652050432, 4, NULL, 'default:53', 'Parcel', 'unread', 0, 'Run', '{"request":"{\"kind\":\"unread\",\"customer\":\"unread\"}","incarnation":35294282179804}', '{}', NULL, NULL, NULL, true, 264543144652050432, NULL, 264543148947017728, '2027-01-09 22:47:47.593489', NULL);
INSERT INTO public.toolscope_cluster_messages VALUES (264543144006131712, 18, NULL, 'default:300', 'Waiting', 'scope', 0, 'Run', '{"request":"\"scope\"","incarnation":139127993053539}', '{}', NULL, NULL, NULL, true, 264543144006131712, NULL, 264543144161320960, '2027-01-09 22:47:59.720558', NULL);
INSERT INTO public.toolscope_cluster_messages VALUES (264543142575874048, 12, NULL, 'default:127', 'Waiting', 'approval', 0, 'Run', '{"request":"\"approval\"","incarnation":15447037142606}', '{"awaited":"elsewhere"}', NULL, NULL, NULL, true, 264543142575874048, NULL, 264543142949167104, '2027-01-09 22:47:59.412412', NULL);
INSERT INTO public.toolscope_cluster_messages VALUES (264543142974332928, 13, NULL, 'default:298', 'Waiting', 'question', 0, 'Run', '{"request":"\"question\"","incarnation":94816089711727}', '{}', NULL, NULL, NULL, true, 264543142974332928, NULL, 264543143171465216, '2027-01-09 22:47:59.474762', NULL);
INSERT INTO public.toolscope_cluster_messages VALUES (264543143179853824, 14, NULL, 'default:59', 'Waiting', 'timeout', 0, 'Run', '{"request":"\"timeout\"","incarnation":140415280617608}', '{}', NULL, NULL, NULL, true, 264543143179853824, NULL, 264543143347625984, '2027-01-09 22:47:59.524232', NULL);
INSERT INTO public.toolscope_cluster_messages VALUES (264543143368597504, 15, NULL, 'default:32', 'Waiting', 'read', 0, 'Run', '{"request":"\"read\"","incarnation":52439288841574}', '{}', NULL, NULL, NULL, true, 264543143368597504, NULL, 264543143616061440, '2027-01-09 22:47:59.569246', NULL);
INSERT INTO public.toolscope_cluster_messages VALUES (264543143603478528, 16, NULL, 'default:174', 'Waiting', 'refused', 0, 'Run', '{"request":"\"refused\"","incarnation":78323456014592}', '{}', NULL, NULL, NULL, true, 264543143603478528, NULL, 264543143788027904, '2027-01-09 22:47:59.625008', NULL);
INSERT INTO public.toolscope_cluster_messages VALUES (264543143771250688, 17, NULL, 'default:148', 'Waiting', 'keyed', 0, 'Run', '{"request":"\"keyed\"","incarnation":66248168555906}', '{}', NULL, NULL, NULL, true, 264543143771250688, NULL, 264543143997743104, '2027-01-09 22:47:59.6655', NULL);
INSERT INTO public.toolscope_cluster_messages VALUES (264543144165515264, 19, NULL, 'default:234', 'Waiting', 'undo', 0, 'Run', '{"request":"\"undo\"","incarnation":128105085819730}', '{}', NULL, NULL, NULL, true, 264543144165515264, NULL, 264543144329093120, '2027-01-09 22:47:59.75944', NULL);
INSERT INTO public.toolscope_cluster_messages VALUES (264543144333287424, 20, NULL, 'default:290', 'Waiting', 'doubt', 0, 'Run', '{"request":"\"doubt\"","incarnation":71681125548992}', '{}', NULL, NULL, NULL, true, 264543144333287424, NULL, 264543144433950720, '2027-01-09 22:47:59.799515', NULL);
INSERT INTO public.toolscope_cluster_messages VALUES (264543144438145024, 21, NULL, 'default:13', 'Waiting', 'defect', 0, 'Run', '{"request":"\"defect\"","incarnation":36589827530713}', '{}', NULL, NULL, NULL, true, 264543144438145024, NULL, 264543144526225408, '2027-01-09 22:47:59.824171', NULL);
INSERT INTO public.toolscope_cluster_messages VALUES (264543144517836800, 22, NULL, 'default:171', 'Waiting', 'sleep', 0, 'Run', '{"request":"\"sleep\"","incarnation":54371616875076}', '{}', NULL, NULL, NULL, true, 264543144517836800, NULL, 264543148812804096, '2027-01-09 22:47:59.843359', NULL);
INSERT INTO public.toolscope_cluster_migrations VALUES (1, '2027-01-09 22:47:47.115829+00', 'create_tables');
INSERT INTO public.toolscope_cluster_migrations VALUES (2, '2027-01-09 22:47:47.115829+00', 'entity_type_size');
INSERT INTO public.toolscope_cluster_migrations VALUES (3, '2027-01-09 22:47:47.115829+00', 'pg_messages_rowid_index');
INSERT INTO public.toolscope_cluster_migrations VALUES (4, '2027-01-09 22:47:47.115829+00', 'mssql_lookup_indexes');
INSERT INTO public.toolscope_cluster_migrations VALUES (5, '2027-01-09 22:47:47.115829+00', 'retention_index');
INSERT INTO public.toolscope_cluster_migrations VALUES (6, '2027-01-09 22:47:47.115829+00', 'address_index');
INSERT INTO public.toolscope_cluster_replies VALUES (264543143351816192, 1, 0, 264543143192432640, '{"_tag":"Success","value":"{\"_tag\":\"Failure\",\"cause\":[{\"_tag\":\"Fail\",\"error\":{\"_tag\":\"ProgramError\",\"session\":\"signal\",\"reason\":{\"_tag\":\"Suspended\",\"questions\":[],\"signals\":[\"delivered\"]}}}]}"}', NULL, false);
INSERT INTO public.toolscope_cluster_replies VALUES (264543143750275072, 2, 0, 264543143699943424, '{"_tag":"Success","value":"{\"_tag\":\"Failure\",\"cause\":[{\"_tag\":\"Fail\",\"error\":{\"_tag\":\"ProgramError\",\"session\":\"queued\",\"reason\":{\"_tag\":\"Suspended\",\"questions\":[]}}}]}"}', NULL, false);
INSERT INTO public.toolscope_cluster_replies VALUES (264543144350060544, 3, 0, 264543144182288384, '{"_tag":"Success","value":"{\"_tag\":\"Failure\",\"cause\":[{\"_tag\":\"Fail\",\"error\":{\"_tag\":\"ProgramError\",\"session\":\"late\",\"reason\":{\"_tag\":\"Suspended\",\"questions\":[],\"signals\":[\"delivered\"],\"wakeAt\":1798763400569}}}]}"}', NULL, false);
INSERT INTO public.toolscope_cluster_replies VALUES (264543145339916288, 4, 0, 264543145197309952, '{"_tag":"Success","value":"{\"_tag\":\"Failure\",\"cause\":[{\"_tag\":\"Fail\",\"error\":{\"_tag\":\"ProgramError\",\"session\":\"child\",\"reason\":{\"_tag\":\"Suspended\",\"questions\":[],\"signals\":[\"delivered\"]}}}]}"}', NULL, false);
INSERT INTO public.toolscope_cluster_replies VALUES (264543145411219456, 5, 0, 264543145113423872, '{"_tag":"Success","value":"{\"_tag\":\"Failure\",\"cause\":[{\"_tag\":\"Fail\",\"error\":{\"_tag\":\"ProgramError\",\"session\":\"parent\",\"reason\":{\"_tag\":\"Suspended\",\"questions\":[],\"children\":[\"child\"],\"wakeAt\":1798765200830}}}]}"}', NULL, false);
INSERT INTO public.toolscope_cluster_replies VALUES (264543145709015040, 6, 0, 264543145612546048, '{"_tag":"Success","value":"{\"_tag\":\"Failure\",\"cause\":[{\"_tag\":\"Fail\",\"error\":\"declined\"}]}"}', NULL, false);
INSERT INTO public.toolscope_cluster_replies VALUES (264543146287828992, 7, 0, 264543146082308096, '{"_tag":"Success","value":"{\"_tag\":\"Failure\",\"cause\":[{\"_tag\":\"Fail\",\"error\":{\"_tag\":\"ProgramError\",\"session\":\"stopped\",\"reason\":{\"_tag\":\"Suspended\",\"questions\":[],\"signals\":[\"delivered\"]}}}]}"}', NULL, false);
INSERT INTO public.toolscope_cluster_replies VALUES (264543146631761920, 8, 0, 264543146564653056, '{"_tag":"Success","value":null}', NULL, false);
INSERT INTO public.toolscope_cluster_replies VALUES (264543147734863872, 9, 0, 264543147680337920, '{"_tag":"Success","value":null}', NULL, false);
INSERT INTO public.toolscope_cluster_replies VALUES (264543147848110080, 10, 0, 264543147739058176, '{"_tag":"Success","value":"{\"_tag\":\"Failure\",\"cause\":[{\"_tag\":\"Fail\",\"error\":{\"_tag\":\"ProgramError\",\"session\":\"stopped\",\"reason\":{\"_tag\":\"Stopped\"}}}]}"}', NULL, false);
INSERT INTO public.toolscope_cluster_replies VALUES (264543148947017728, 11, 0, 264543144652050432, '{"_tag":"Success","value":"{\"_tag\":\"Failure\",\"cause\":[{\"_tag\":\"Fail\",\"error\":{\"_tag\":\"ProgramError\",\"session\":\"unread\",\"reason\":{\"_tag\":\"Suspended\",\"questions\":[],\"wakeAt\":1798763400673}}}]}"}', NULL, false);
INSERT INTO public.toolscope_cluster_replies VALUES (264543142949167104, 12, 0, 264543142575874048, '{"_tag":"Success","value":"{\"_tag\":\"Failure\",\"cause\":[{\"_tag\":\"Fail\",\"error\":{\"_tag\":\"ProgramError\",\"session\":\"approval\",\"reason\":{\"_tag\":\"Suspended\",\"questions\":[{\"id\":\"approval.2/?approval\",\"runId\":\"approval.2\",\"call\":\"/\",\"tool\":\"mail\",\"kind\":\"approval\",\"prompt\":\"Allow mail to run? It may make a change that cannot be undone.\",\"schema\":{\"anyOf\":[{\"type\":\"boolean\"},{\"type\":\"object\",\"properties\":{\"approved\":{\"type\":\"boolean\"},\"reason\":{\"type\":\"string\"},\"params\":{\"$ref\":\"#/$defs/params_edit\"}},\"required\":[\"approved\"]}],\"$defs\":{\"params_edit\":{\"type\":\"object\",\"properties\":{},\"additionalProperties\":false}}},\"params\":{},\"state\":\"open\",\"askedAt\":1798761600234}]}}}]}"}', NULL, false);
INSERT INTO public.toolscope_cluster_replies VALUES (264543143171465216, 13, 0, 264543142974332928, '{"_tag":"Success","value":"{\"_tag\":\"Failure\",\"cause\":[{\"_tag\":\"Fail\",\"error\":{\"_tag\":\"ProgramError\",\"session\":\"question\",\"reason\":{\"_tag\":\"Suspended\",\"questions\":[{\"id\":\"question.2/?0\",\"runId\":\"question.2\",\"call\":\"/\",\"tool\":\"room\",\"kind\":\"question\",\"prompt\":\"Which room?\",\"schema\":{\"anyOf\":[{\"type\":\"number\"},{\"type\":\"string\",\"enum\":[\"Infinity\",\"-Infinity\",\"NaN\"]}]},\"state\":\"open\",\"askedAt\":1798761600288}]}}}]}"}', NULL, false);
INSERT INTO public.toolscope_cluster_replies VALUES (264543143347625984, 14, 0, 264543143179853824, '{"_tag":"Success","value":"{\"_tag\":\"Failure\",\"cause\":[{\"_tag\":\"Fail\",\"error\":{\"_tag\":\"ProgramError\",\"session\":\"timeout\",\"reason\":{\"_tag\":\"Suspended\",\"questions\":[{\"id\":\"timeout.2/?approval\",\"runId\":\"timeout.2\",\"call\":\"/\",\"tool\":\"mail\",\"kind\":\"approval\",\"prompt\":\"Allow mail to run? It may make a change that cannot be undone.\",\"schema\":{\"anyOf\":[{\"type\":\"boolean\"},{\"type\":\"object\",\"properties\":{\"approved\":{\"type\":\"boolean\"},\"reason\":{\"type\":\"string\"},\"params\":{\"$ref\":\"#/$defs/params_edit\"}},\"required\":[\"approved\"]}],\"$defs\":{\"params_edit\":{\"type\":\"object\",\"properties\":{},\"additionalProperties\":false}}},\"params\":{},\"state\":\"open\",\"askedAt\":1798761600322}],\"wakeAt\":1798763400324}}}]}"}', NULL, false);
INSERT INTO public.toolscope_cluster_replies VALUES (264543143616061440, 15, 0, 264543143368597504, '{"_tag":"Success","value":"{\"_tag\":\"Failure\",\"cause\":[{\"_tag\":\"Fail\",\"error\":{\"_tag\":\"ProgramError\",\"session\":\"read\",\"reason\":{\"_tag\":\"Suspended\",\"questions\":[],\"waitsFor\":\"service\",\"why\":\"look: Error: HTTP 503\"}}}]}"}', NULL, false);
INSERT INTO public.toolscope_cluster_replies VALUES (264543143788027904, 16, 0, 264543143603478528, '{"_tag":"Success","value":"{\"_tag\":\"Failure\",\"cause\":[{\"_tag\":\"Fail\",\"error\":{\"_tag\":\"ProgramError\",\"session\":\"refused\",\"reason\":{\"_tag\":\"Suspended\",\"questions\":[],\"waitsFor\":\"service\",\"why\":\"ship: Error: HTTP 429\"}}}]}"}', NULL, false);
INSERT INTO public.toolscope_cluster_replies VALUES (264543143997743104, 17, 0, 264543143771250688, '{"_tag":"Success","value":"{\"_tag\":\"Failure\",\"cause\":[{\"_tag\":\"Fail\",\"error\":{\"_tag\":\"ProgramError\",\"session\":\"keyed\",\"reason\":{\"_tag\":\"Suspended\",\"questions\":[],\"waitsFor\":\"service\",\"why\":\"charge: Error: HTTP 503\"}}}]}"}', NULL, false);
INSERT INTO public.toolscope_cluster_replies VALUES (264543144161320960, 18, 0, 264543144006131712, '{"_tag":"Success","value":"{\"_tag\":\"Failure\",\"cause\":[{\"_tag\":\"Fail\",\"error\":{\"_tag\":\"ProgramError\",\"session\":\"scope\",\"reason\":{\"_tag\":\"Suspended\",\"questions\":[],\"waitsFor\":\"service\",\"why\":\"look: Error: HTTP 503\"}}}]}"}', NULL, false);
INSERT INTO public.toolscope_cluster_replies VALUES (264543144329093120, 19, 0, 264543144165515264, '{"_tag":"Success","value":"{\"_tag\":\"Failure\",\"cause\":[{\"_tag\":\"Fail\",\"error\":{\"_tag\":\"ProgramError\",\"session\":\"undo\",\"reason\":{\"_tag\":\"Suspended\",\"questions\":[],\"waitsFor\":\"service\",\"why\":\"book: its undo has failed: Error: HTTP 503\"}}}]}"}', NULL, false);
INSERT INTO public.toolscope_cluster_replies VALUES (264543144433950720, 20, 0, 264543144333287424, '{"_tag":"Success","value":"{\"_tag\":\"Failure\",\"cause\":[{\"_tag\":\"Fail\",\"error\":{\"_tag\":\"ProgramError\",\"session\":\"doubt\",\"reason\":{\"_tag\":\"Suspended\",\"questions\":[],\"waitsFor\":\"operator\",\"why\":\"wire: Error: HTTP 502\"}}}]}"}', NULL, false);
INSERT INTO public.toolscope_cluster_replies VALUES (264543144526225408, 21, 0, 264543144438145024, '{"_tag":"Success","value":"{\"_tag\":\"Failure\",\"cause\":[{\"_tag\":\"Die\",\"defect\":\"a bug\"}]}"}', NULL, false);
INSERT INTO public.toolscope_cluster_replies VALUES (264543148812804096, 22, 0, 264543144517836800, '{"_tag":"Success","value":"{\"_tag\":\"Failure\",\"cause\":[{\"_tag\":\"Fail\",\"error\":{\"_tag\":\"ProgramError\",\"session\":\"sleep\",\"reason\":{\"_tag\":\"Suspended\",\"questions\":[],\"wakeAt\":1798763400636}}}]}"}', NULL, false);
INSERT INTO public.toolscope_cluster_runner_migrations VALUES (1, '2027-01-09 22:47:47.108479+00', 'create_tables');
INSERT INTO public.toolscope_inbox VALUES ('late', 'af40693dec31a76a', 'stalled', 'wake', 1798763400569, 9007199254740991, 9007199254740991, 1798763400569, 'program Parcel', '{"id":"af40693dec31a76a","kind":"stalled","owner":"runtime","session":"late","runId":"","call":"","tool":"job","params":{},"at":1798763400569}');
INSERT INTO public.toolscope_inbox VALUES ('parent', 'e648ef1205e2c3fc', 'stalled', 'wake', 1798765200830, 9007199254740991, 9007199254740991, 1798765200830, 'program Parcel', '{"id":"e648ef1205e2c3fc","kind":"stalled","owner":"runtime","session":"parent","runId":"","call":"","tool":"job","params":{},"at":1798765200830}');
INSERT INTO public.toolscope_inbox VALUES ('unread', '4ccd492772441686', 'stalled', 'wake', 1798763400673, 9007199254740991, 9007199254740991, 1798763400673, 'program Parcel', '{"id":"4ccd492772441686","kind":"stalled","owner":"runtime","session":"unread","runId":"","call":"","tool":"job","params":{},"at":1798763400673}');
INSERT INTO public.toolscope_inbox VALUES ('approval', 'b940a1db8f23fbf2', 'approval', 'open', 1798761600234, 1798761600234, 9007199254740991, NULL, 'program Waiting', '{"id":"b940a1db8f23fbf2","kind":"approval","session":"approval","runId":"approval.2","call":"/","tool":"mail","params":{},"at":1798761600234,"question":{"id":"approval.2/?approval","runId":"approval.2","call":"/","tool":"mail","kind":"approval","prompt":"Allow mail to run? It may make a change that cannot be undone.","schema":{"anyOf":[{"type":"boolean"},{"type":"object","properties":{"approved":{"type":"boolean"},"reason":{"type":"string"},"params":{"$ref":"#/$defs/params_edit"}},"required":["approved"]}],"$defs":{"params_edit":{"type":"object","properties":{},"additionalProperties":false}}},"params":{},"state":"open","askedAt":1798761600234},"owner":"person"}');
INSERT INTO public.toolscope_inbox VALUES ('question', 'd589c54724bdadcf', 'question', 'open', 1798761600288, 1798761600288, 9007199254740991, NULL, 'program Waiting', '{"id":"d589c54724bdadcf","kind":"question","session":"question","runId":"question.2","call":"/","tool":"room","params":{},"at":1798761600288,"question":{"id":"question.2/?0","runId":"question.2","call":"/","tool":"room","kind":"question","prompt":"Which room?","schema":{"anyOf":[{"type":"number"},{"type":"string","enum":["Infinity","-Infinity","NaN"]}]},"state":"open","askedAt":1798761600288},"owner":"person"}');
INSERT INTO public.toolscope_inbox VALUES ('timeout', '71da186fc8ab3466', 'approval', 'open', 1798761600322, 1798761600322, 9007199254740991, NULL, 'program Waiting', '{"id":"71da186fc8ab3466","kind":"approval","session":"timeout","runId":"timeout.2","call":"/","tool":"mail","params":{},"at":1798761600322,"question":{"id":"timeout.2/?approval","runId":"timeout.2","call":"/","tool":"mail","kind":"approval","prompt":"Allow mail to run? It may make a change that cannot be undone.","schema":{"anyOf":[{"type":"boolean"},{"type":"object","properties":{"approved":{"type":"boolean"},"reason":{"type":"string"},"params":{"$ref":"#/$defs/params_edit"}},"required":["approved"]}],"$defs":{"params_edit":{"type":"object","properties":{},"additionalProperties":false}}},"params":{},"state":"open","askedAt":1798761600322},"owner":"person"}');
INSERT INTO public.toolscope_inbox VALUES ('timeout', 'd34d3c0e5929b9c5', 'stalled', 'wake', 1798763400323, 9007199254740991, 9007199254740991, 1798763400323, 'program Waiting', '{"id":"d34d3c0e5929b9c5","kind":"stalled","owner":"runtime","session":"timeout","runId":"","call":"","tool":"job","params":{},"at":1798763400323}');
INSERT INTO public.toolscope_inbox VALUES ('defect', '5a6a96766f512e3c', 'stalled', 'review', 1798761600621, 1798761600621, 9007199254740991, NULL, 'program Waiting#review', '{"id":"5a6a96766f512e3c","session":"defect","runId":"","call":"","tool":"job","params":{},"kind":"stalled","at":1798761600621,"error":"a bug","keeps":[],"canRetry":true,"owner":"person","why":"the runtime has stopped trying","review":"unfinished"}');
INSERT INTO public.toolscope_inbox VALUES ('doubt', 'ef6e628c5124519e', 'doubt', 'open', 1798761600601, 1798761600601, 9007199254740991, NULL, 'program Waiting', '{"id":"ef6e628c5124519e","kind":"doubt","session":"doubt","runId":"doubt.2","call":"/","tool":"wire","params":{"job":"doubt"},"at":1798761600601,"key":"doubt.2_2koh76c2l9fbrm37/#0","error":"wire: Error: HTTP 502","owner":"person","why":"its job waits for a verdict, and for its result if it has happened","canRetry":false}');
INSERT INTO public.toolscope_inbox VALUES ('keyed', '01662f3c9efee89c', 'doubt', 'open', 1798761600482, 1798762260474, 9007199254740991, NULL, 'program Waiting', '{"id":"01662f3c9efee89c","kind":"doubt","session":"keyed","runId":"keyed.2","call":"/","tool":"charge","params":{"job":"keyed"},"at":1798761600482,"key":"keyed.2_2uqqial183mccabe/#0","error":"charge: Error: HTTP 503","owner":"runtime","nextTry":1798762200474}');
INSERT INTO public.toolscope_inbox VALUES ('keyed', '5a6aba9a56ab74b9', 'stalled', 'review', 1798761600487, 1798762260487, 9007199254740991, 1798762200487, 'program Waiting#review', '{"id":"5a6aba9a56ab74b9","session":"keyed","runId":"","call":"","tool":"job","params":{},"kind":"stalled","at":1798761600487,"error":"charge: Error: HTTP 503","keeps":[],"canRetry":true,"owner":"runtime","review":"unfinished","outage":"charge","nextTry":1798762200474}');
INSERT INTO public.toolscope_inbox VALUES ('keyed', '82584e5968293e3b', 'stalled', 'wake', 1798762200474, 9007199254740991, 9007199254740991, 1798762200474, 'program Waiting', '{"id":"82584e5968293e3b","kind":"stalled","owner":"runtime","session":"keyed","runId":"","call":"","tool":"job","params":{},"at":1798762200474}');
INSERT INTO public.toolscope_inbox VALUES ('read', '5a6a86e6cb84e058', 'stalled', 'review', 1798761600395, 1798762260395, 9007199254740991, 1798762200395, 'program Waiting#review', '{"id":"5a6a86e6cb84e058","session":"read","runId":"","call":"","tool":"job","params":{},"kind":"stalled","at":1798761600395,"error":"look: Error: HTTP 503","keeps":[],"canRetry":true,"owner":"runtime","review":"unfinished","outage":"look","nextTry":1798762200372}');
INSERT INTO public.toolscope_inbox VALUES ('read', '1d23719841d079de', 'stalled', 'wake', 1798762200372, 9007199254740991, 9007199254740991, 1798762200372, 'program Waiting', '{"id":"1d23719841d079de","kind":"stalled","owner":"runtime","session":"read","runId":"","call":"","tool":"job","params":{},"at":1798762200372}');
INSERT INTO public.toolscope_inbox VALUES ('refused', '5a6a2cc528f7e6af', 'stalled', 'review', 1798761600441, 1798762260441, 9007199254740991, 1798762200441, 'program Waiting#review', '{"id":"5a6a2cc528f7e6af","session":"refused","runId":"","call":"","tool":"job","params":{},"kind":"stalled","at":1798761600441,"error":"ship: Error: HTTP 429","keeps":[],"canRetry":true,"owner":"runtime","review":"unfinished","outage":"ship","nextTry":1798762200427}');
INSERT INTO public.toolscope_inbox VALUES ('refused', '1a3b938bd0925dc3', 'stalled', 'wake', 1798762200427, 9007199254740991, 9007199254740991, 1798762200427, 'program Waiting', '{"id":"1a3b938bd0925dc3","kind":"stalled","owner":"runtime","session":"refused","runId":"","call":"","tool":"job","params":{},"at":1798762200427}');
INSERT INTO public.toolscope_inbox VALUES ('scope', '5a6a30ac3e537ead', 'stalled', 'review', 1798761600536, 1798762260536, 9007199254740991, 1798762200536, 'program Waiting#review', '{"id":"5a6a30ac3e537ead","session":"scope","runId":"","call":"","tool":"job","params":{},"kind":"stalled","at":1798761600536,"error":"look: Error: HTTP 503","keeps":[{"runId":"scope.2","call":"/","tool":"book","key":"scope.2_mj1575ecvcmmf65i/#0"}],"canRetry":true,"owner":"runtime","review":"unfinished","outage":"look","nextTry":1798762200526}');
INSERT INTO public.toolscope_inbox VALUES ('scope', '633ca1c4ba72def1', 'stalled', 'wake', 1798762200526, 9007199254740991, 9007199254740991, 1798762200526, 'program Waiting', '{"id":"633ca1c4ba72def1","kind":"stalled","owner":"runtime","session":"scope","runId":"","call":"","tool":"job","params":{},"at":1798762200526}');
INSERT INTO public.toolscope_inbox VALUES ('sleep', '431471fee9ac5005', 'stalled', 'wake', 1798763400636, 9007199254740991, 9007199254740991, 1798763400636, 'program Waiting', '{"id":"431471fee9ac5005","kind":"stalled","owner":"runtime","session":"sleep","runId":"","call":"","tool":"job","params":{},"at":1798763400636}');
INSERT INTO public.toolscope_inbox VALUES ('undo', '1f568d607a86bbec', 'undo', 'open', 1798761606563, 1798762260565, 9007199254740991, NULL, 'program Waiting', '{"id":"1f568d607a86bbec","kind":"undo","session":"undo","runId":"undo.2","call":"/","tool":"book","params":{"job":"undo"},"at":1798761606563,"key":"undo.2_vb7utp43oc5j8l9d/#0","error":"book: its undo has failed: Error: HTTP 503","owner":"runtime","nextTry":1798762200565}');
INSERT INTO public.toolscope_inbox VALUES ('undo', '5a6a826d9a0fbc10', 'stalled', 'review', 1798761600576, 1798762260576, 9007199254740991, 1798762200576, 'program Waiting#review', '{"id":"5a6a826d9a0fbc10","session":"undo","runId":"","call":"","tool":"job","params":{},"kind":"stalled","at":1798761600576,"error":"book: its undo has failed: Error: HTTP 503","keeps":[],"canRetry":true,"owner":"runtime","review":"unfinished","outage":"book","nextTry":1798762200565}');
INSERT INTO public.toolscope_inbox VALUES ('undo', '92ea38e8bb64ffd8', 'stalled', 'wake', 1798762200565, 9007199254740991, 9007199254740991, 1798762200565, 'program Waiting', '{"id":"92ea38e8bb64ffd8","kind":"stalled","owner":"runtime","session":"undo","runId":"","call":"","tool":"job","params":{},"at":1798762200565}');
INSERT INTO public.toolscope_inbox_migrations VALUES (1, '2027-01-09 22:47:46.994617+00', 'inbox');
INSERT INTO public.toolscope_inbox_sessions VALUES ('child', 1, 1);
INSERT INTO public.toolscope_inbox_sessions VALUES ('late', 2, 2);
INSERT INTO public.toolscope_inbox_sessions VALUES ('parent', 1, 1);
INSERT INTO public.toolscope_inbox_sessions VALUES ('signal', 1, 1);
INSERT INTO public.toolscope_inbox_sessions VALUES ('stopped', 11, 11);
INSERT INTO public.toolscope_inbox_sessions VALUES ('unread', 2, 2);
INSERT INTO public.toolscope_inbox_sessions VALUES ('approval', 1, 1);
INSERT INTO public.toolscope_inbox_sessions VALUES ('question', 1, 1);
INSERT INTO public.toolscope_inbox_sessions VALUES ('timeout', 2, 2);
INSERT INTO public.toolscope_inbox_sessions VALUES ('defect', 5, 5);
INSERT INTO public.toolscope_inbox_sessions VALUES ('doubt', 5, 5);
INSERT INTO public.toolscope_inbox_sessions VALUES ('keyed', 5, 5);
INSERT INTO public.toolscope_inbox_sessions VALUES ('read', 4, 4);
INSERT INTO public.toolscope_inbox_sessions VALUES ('refused', 5, 5);
INSERT INTO public.toolscope_inbox_sessions VALUES ('scope', 4, 4);
INSERT INTO public.toolscope_inbox_sessions VALUES ('sleep', 1, 1);
INSERT INTO public.toolscope_inbox_sessions VALUES ('undo', 6, 6);
INSERT INTO public.toolscope_jobs VALUES (2, 'queued', 2, 2, 'Parcel', 'Queued', '');
INSERT INTO public.toolscope_jobs VALUES (1, 'signal', 5, 4, 'Parcel', 'AwaitsSignal', '');
INSERT INTO public.toolscope_jobs VALUES (3, 'late', 6, 5, 'Parcel', 'AwaitsSignal', '');
INSERT INTO public.toolscope_jobs VALUES (6, 'child', 5, 4, 'Parcel', 'AwaitsSignal', '');
INSERT INTO public.toolscope_jobs VALUES (5, 'parent', 5, 4, 'Parcel', 'AwaitsChildren', '');
INSERT INTO public.toolscope_jobs VALUES (7, 'failed', 5, 4, 'Parcel', 'Failed', '');
INSERT INTO public.toolscope_jobs VALUES (8, 'stopped', 17, 16, 'Parcel', 'Failed', '');
INSERT INTO public.toolscope_jobs VALUES (4, 'unread', 6, 5, 'Parcel', 'Running', '');
INSERT INTO public.toolscope_jobs VALUES (9, 'approval', 5, 4, 'Waiting', 'AwaitsAnswer', '');
INSERT INTO public.toolscope_jobs VALUES (10, 'question', 5, 4, 'Waiting', 'AwaitsAnswer', '');
INSERT INTO public.toolscope_jobs VALUES (11, 'timeout', 6, 5, 'Waiting', 'AwaitsAnswer', '');
INSERT INTO public.toolscope_jobs VALUES (12, 'read', 8, 7, 'Waiting', 'AwaitsService', '');
INSERT INTO public.toolscope_jobs VALUES (13, 'refused', 9, 8, 'Waiting', 'AwaitsService', '');
INSERT INTO public.toolscope_jobs VALUES (14, 'keyed', 9, 8, 'Waiting', 'AwaitsService', '');
INSERT INTO public.toolscope_jobs VALUES (15, 'scope', 8, 7, 'Waiting', 'AwaitsService', '');
INSERT INTO public.toolscope_jobs VALUES (16, 'undo', 10, 9, 'Waiting', 'AwaitsService', '');
INSERT INTO public.toolscope_jobs VALUES (17, 'doubt', 9, 8, 'Waiting', 'AwaitsOperator', '');
INSERT INTO public.toolscope_jobs VALUES (18, 'defect', 9, 8, 'Waiting', 'AwaitsOperator', '');
INSERT INTO public.toolscope_jobs VALUES (19, 'sleep', 5, 4, 'Waiting', 'Running', '');
INSERT INTO public.toolscope_jobs_migrations VALUES (1, '2027-01-09 22:47:47.173452+00', 'jobs');
INSERT INTO public.toolscope_listing_migrations VALUES (1, '2027-01-09 22:47:47.061324+00', 'listing');
INSERT INTO public.toolscope_mail VALUES ('a8e9ae1f223cd381#toolscope-secrets', 'ffedaa399dcf7bf2', 0, '{"question":"ffedaa399dcf7bf2","askedAt":0,"reply":{"answer":{"version":1,"secrets":[]}}}');
INSERT INTO public.toolscope_mail VALUES ('5679f6b423e654fa#toolscope-secrets', 'bcce84c18e002f3f', 0, '{"question":"bcce84c18e002f3f","askedAt":0,"reply":{"answer":{"version":1,"secrets":[],"fields":["kind","customer"]}}}');
INSERT INTO public.toolscope_mail VALUES ('signal', '', 73092269024666, NULL);
INSERT INTO public.toolscope_mail VALUES ('signal#toolscope-program', 'request', 0, '{"question":"request","askedAt":0,"reply":{"answer":{"version":1,"program":"Parcel","request":"{\"kind\":\"signal\",\"customer\":\"ada\"}","incarnation":73092269024666,"arrivedAt":1799534867225040,"keyDigest":"1efcd7042344c67c"}}}');
INSERT INTO public.toolscope_mail VALUES ('1efcd7042344c67c#toolscope-line', '017995348672250403df872907ab21019', 0, '{"question":"017995348672250403df872907ab21019","askedAt":0,"reply":{"answer":{"version":1,"job":"signal","at":1798761600309}}}');
INSERT INTO public.toolscope_mail VALUES ('1efcd7042344c67c#toolscope-line', '000000000000000003df872907ab21019', 0, '{"question":"000000000000000003df872907ab21019","askedAt":0,"reply":{"answer":{"version":1,"job":"signal","at":1798761600320}}}');
INSERT INTO public.toolscope_mail VALUES ('queued', '', 112585785151305, NULL);
INSERT INTO public.toolscope_mail VALUES ('queued#toolscope-program', 'request', 0, '{"question":"request","askedAt":0,"reply":{"answer":{"version":1,"program":"Parcel","request":"{\"kind\":\"plain\",\"customer\":\"ada\"}","incarnation":112585785151305,"arrivedAt":1799534867357331,"keyDigest":"1efcd7042344c67c"}}}');
INSERT INTO public.toolscope_mail VALUES ('1efcd7042344c67c#toolscope-line', '01799534867357331950264adc762e46d', 0, '{"question":"01799534867357331950264adc762e46d","askedAt":0,"reply":{"answer":{"version":1,"job":"queued","at":1798761600431}}}');
INSERT INTO public.toolscope_mail VALUES ('5679f6b423e654fa#toolscope-lines', '1efcd7042344c67c', 0, '{"question":"1efcd7042344c67c","askedAt":0,"reply":{"answer":{"version":1,"keyDigest":"1efcd7042344c67c"}}}');
INSERT INTO public.toolscope_mail VALUES ('late', '', 33762540153764, NULL);
INSERT INTO public.toolscope_mail VALUES ('late#toolscope-program', 'request', 0, '{"question":"request","askedAt":0,"reply":{"answer":{"version":1,"program":"Parcel","request":"{\"kind\":\"late\",\"customer\":\"late\"}","incarnation":33762540153764,"arrivedAt":1799534867475949,"keyDigest":"6bc77b524739587f"}}}');
INSERT INTO public.toolscope_mail VALUES ('6bc77b524739587f#toolscope-line', '01799534867475949cdd294b3de07eff1', 0, '{"question":"01799534867475949cdd294b3de07eff1","askedAt":0,"reply":{"answer":{"version":1,"job":"late","at":1798761600546}}}');
INSERT INTO public.toolscope_mail VALUES ('6bc77b524739587f#toolscope-line', '00000000000000000cdd294b3de07eff1', 0, '{"question":"00000000000000000cdd294b3de07eff1","askedAt":0,"reply":{"answer":{"version":1,"job":"late","at":1798761600552}}}');
INSERT INTO public.toolscope_mail VALUES ('unread', '', 35294282179804, NULL);
INSERT INTO public.toolscope_mail VALUES ('unread#toolscope-program', 'request', 0, '{"question":"request","askedAt":0,"reply":{"answer":{"version":1,"program":"Parcel","request":"{\"kind\":\"unread\",\"customer\":\"unread\"}","incarnation":35294282179804,"arrivedAt":1799534867589941,"keyDigest":"00c738d80d788c25"}}}');
INSERT INTO public.toolscope_mail VALUES ('00c738d80d788c25#toolscope-line', '017995348675899418ad507b881437512', 0, '{"question":"017995348675899418ad507b881437512","askedAt":0,"reply":{"answer":{"version":1,"job":"unread","at":1798761600659}}}');
INSERT INTO public.toolscope_mail VALUES ('00c738d80d788c25#toolscope-line', '000000000000000008ad507b881437512', 0, '{"question":"000000000000000008ad507b881437512","askedAt":0,"reply":{"answer":{"version":1,"job":"unread","at":1798761600663}}}');
INSERT INTO public.toolscope_mail VALUES ('parent', '', 56846743588783, NULL);
INSERT INTO public.toolscope_mail VALUES ('parent#toolscope-program', 'request', 0, '{"question":"request","askedAt":0,"reply":{"answer":{"version":1,"program":"Parcel","request":"{\"kind\":\"parent\",\"customer\":\"parent\"}","incarnation":56846743588783,"arrivedAt":1799534867700174,"keyDigest":"2f4a3b9ada79bcbc"}}}');
INSERT INTO public.toolscope_mail VALUES ('2f4a3b9ada79bcbc#toolscope-line', '01799534867700174077bb7bae725eb36', 0, '{"question":"01799534867700174077bb7bae725eb36","askedAt":0,"reply":{"answer":{"version":1,"job":"parent","at":1798761600769}}}');
INSERT INTO public.toolscope_mail VALUES ('2f4a3b9ada79bcbc#toolscope-line', '00000000000000000077bb7bae725eb36', 0, '{"question":"00000000000000000077bb7bae725eb36","askedAt":0,"reply":{"answer":{"version":1,"job":"parent","at":1798761600774}}}');
INSERT INTO public.toolscope_mail VALUES ('child', '', 58457555504300, NULL);
INSERT INTO public.toolscope_mail VALUES ('child#toolscope-program', 'request', 0, '{"question":"request","askedAt":0,"reply":{"answer":{"version":1,"program":"Parcel","request":"{\"kind\":\"signal\",\"customer\":\"child\"}","incarnation":58457555504300,"arrivedAt":1799534867726420,"keyDigest":"7751f794277c1f33"}}}');
INSERT INTO public.toolscope_mail VALUES ('7751f794277c1f33#toolscope-line', '0179953486772642071681b8cb410f0c4', 0, '{"question":"0179953486772642071681b8cb410f0c4","askedAt":0,"reply":{"answer":{"version":1,"job":"child","at":1798761600794}}}');
INSERT INTO public.toolscope_mail VALUES ('7751f794277c1f33#toolscope-line', '0000000000000000071681b8cb410f0c4', 0, '{"question":"0000000000000000071681b8cb410f0c4","askedAt":0,"reply":{"answer":{"version":1,"job":"child","at":1798761600795}}}');
INSERT INTO public.toolscope_mail VALUES ('child#toolscope-program', 'parent 85e067d0bf54a7b1', 0, '{"question":"parent 85e067d0bf54a7b1","askedAt":0,"reply":{"answer":{"version":1,"job":"parent","key":"85e067d0bf54a7b1"}}}');
INSERT INTO public.toolscope_mail VALUES ('failed', '', 37563837994613, NULL);
INSERT INTO public.toolscope_mail VALUES ('failed#toolscope-program', 'request', 0, '{"question":"request","askedAt":0,"reply":{"answer":{"version":1,"program":"Parcel","request":"{\"kind\":\"failed\",\"customer\":\"failed\"}","incarnation":37563837994613,"arrivedAt":1799534867814422,"keyDigest":"9d4cdbf84e2b5029"}}}');
INSERT INTO public.toolscope_mail VALUES ('failed#toolscope-program', 'result', 3, '{"question":"result","askedAt":3,"reply":{"answer":{"version":1,"reply":"{\"_tag\":\"Failure\",\"cause\":[{\"_tag\":\"Fail\",\"error\":\"declined\"}]}"}}}');
INSERT INTO public.toolscope_mail VALUES ('stopped', '', 69450396179360, NULL);
INSERT INTO public.toolscope_mail VALUES ('stopped#toolscope-program', 'request', 0, '{"question":"request","askedAt":0,"reply":{"answer":{"version":1,"program":"Parcel","request":"{\"kind\":\"signal\",\"customer\":\"stopped\"}","incarnation":69450396179360,"arrivedAt":1799534867929043,"keyDigest":"2e7557cd571d6c99"}}}');
INSERT INTO public.toolscope_mail VALUES ('unread', '?signal 28756464f745c63d62db99b654f71f27431cf5d35f6de3b5061543d819bbdfce', 0, '{"question":"?signal 28756464f745c63d62db99b654f71f27431cf5d35f6de3b5061543d819bbdfce","askedAt":0,"at":1798761601111,"reply":{"answer":{"version":1,"name":"delivered","id":"webhook-1","order":1,"value":"came early"}}}');
INSERT INTO public.toolscope_mail VALUES ('stopped#toolscope-inbox', 'told wake 72254db4a703ca4b', 0, '{"question":"told wake 72254db4a703ca4b","askedAt":0,"reply":{"answer":null}}');
INSERT INTO public.toolscope_mail VALUES ('stopped#toolscope-inbox', 'told wake b074aa926d05136d', 0, '{"question":"told wake b074aa926d05136d","askedAt":0,"reply":{"answer":null}}');
INSERT INTO public.toolscope_mail VALUES ('stopped#toolscope-inbox', 'claim db4fc54bfe13ae5c 0', 0, '{"question":"claim db4fc54bfe13ae5c 0","askedAt":0,"reply":{"answer":{"to":"tell","at":1798761601373}}}');
INSERT INTO public.toolscope_mail VALUES ('stopped#toolscope-inbox', 'held db4fc54bfe13ae5c 0.0', 0, '{"question":"held db4fc54bfe13ae5c 0.0","askedAt":0,"reply":{"answer":{"of":"0","until":1798761616378}}}');
INSERT INTO public.toolscope_mail VALUES ('stopped#toolscope-inbox', 'told wake 63936d69c7389848', 0, '{"question":"told wake 63936d69c7389848","askedAt":0,"reply":{"answer":null}}');
INSERT INTO public.toolscope_mail VALUES ('stopped#toolscope-inbox', 'released db4fc54bfe13ae5c 0', 0, '{"question":"released db4fc54bfe13ae5c 0","askedAt":0,"reply":{"answer":{"at":1798761601401}}}');
INSERT INTO public.toolscope_mail VALUES ('stopped#toolscope-inbox', 'told db4fc54bfe13ae5c wake', 0, '{"question":"told db4fc54bfe13ae5c wake","askedAt":0,"reply":{"answer":null}}');
INSERT INTO public.toolscope_mail VALUES ('stopped#toolscope-inbox', 'done db4fc54bfe13ae5c 0', 0, '{"question":"done db4fc54bfe13ae5c 0","askedAt":0,"reply":{"answer":{}}}');
INSERT INTO public.toolscope_mail VALUES ('approval#toolscope-program', 'request', 0, '{"question":"request","askedAt":0,"reply":{"answer":{"version":1,"program":"Waiting","request":"\"approval\"","incarnation":15447037142606}}}');
INSERT INTO public.toolscope_mail VALUES ('approval', '', 15447037142606, NULL);
INSERT INTO public.toolscope_mail VALUES ('question#toolscope-program', 'request', 0, '{"question":"request","askedAt":0,"reply":{"answer":{"version":1,"program":"Waiting","request":"\"question\"","incarnation":94816089711727}}}');
INSERT INTO public.toolscope_mail VALUES ('question', '', 94816089711727, NULL);
INSERT INTO public.toolscope_mail VALUES ('timeout#toolscope-program', 'request', 0, '{"question":"request","askedAt":0,"reply":{"answer":{"version":1,"program":"Waiting","request":"\"timeout\"","incarnation":140415280617608}}}');
INSERT INTO public.toolscope_mail VALUES ('timeout', '', 140415280617608, NULL);
INSERT INTO public.toolscope_mail VALUES ('read#toolscope-program', 'request', 0, '{"question":"request","askedAt":0,"reply":{"answer":{"version":1,"program":"Waiting","request":"\"read\"","incarnation":52439288841574}}}');
INSERT INTO public.toolscope_mail VALUES ('read', '', 52439288841574, NULL);
INSERT INTO public.toolscope_mail VALUES ('read#toolscope-inbox', 'waits job 0', 0, '{"question":"waits job 0","askedAt":0,"reply":{"answer":{"for":"service","why":"look: Error: HTTP 503","writes":[{"why":"look: Error: HTTP 503","needsPerson":false,"call":"22accf1f37737854","outage":"look","onlyReads":true,"open":{"place":"read.2","node":0,"seq":4},"retryAt":1798762200372,"since":1798761600384}],"since":1798761600384,"tries":1,"progress":2,"next":1798762200372}}}');
INSERT INTO public.toolscope_mail VALUES ('read', 'stuck', 0, '{"question":"stuck","askedAt":0,"reply":{"answer":null}}');
INSERT INTO public.toolscope_mail VALUES ('read#toolscope-inbox', 'stuck job 0', 0, '{"question":"stuck job 0","askedAt":0,"reply":{"answer":{"at":1798761600395,"cause":"replay","error":"look: Error: HTTP 503","keeper":"program Waiting","openCalls":[{"place":"read.2","node":0,"seq":4}],"progress":2}}}');
INSERT INTO public.toolscope_mail VALUES ('refused#toolscope-program', 'request', 0, '{"question":"request","askedAt":0,"reply":{"answer":{"version":1,"program":"Waiting","request":"\"refused\"","incarnation":78323456014592}}}');
INSERT INTO public.toolscope_mail VALUES ('refused', '', 78323456014592, NULL);
INSERT INTO public.toolscope_mail VALUES ('refused#toolscope-inbox', 'waits job 0', 0, '{"question":"waits job 0","askedAt":0,"reply":{"answer":{"for":"service","why":"ship: Error: HTTP 429","writes":[{"why":"ship: Error: HTTP 429","needsPerson":false,"call":"9e5d3e52dd76f31a","outage":"ship","open":{"place":"refused.2","node":0,"seq":5},"retryAt":1798762200427,"since":1798761600436}],"since":1798761600436,"tries":1,"progress":2,"next":1798762200427}}}');
INSERT INTO public.toolscope_mail VALUES ('refused#toolscope-inbox', 'cutOff 9e5d3e52dd76f31a 4', 0, '{"question":"cutOff 9e5d3e52dd76f31a 4","askedAt":0,"reply":{"answer":{"seq":4,"at":1798761600436}}}');
INSERT INTO public.toolscope_mail VALUES ('refused', 'stuck', 0, '{"question":"stuck","askedAt":0,"reply":{"answer":null}}');
INSERT INTO public.toolscope_mail VALUES ('refused#toolscope-inbox', 'stuck job 0', 0, '{"question":"stuck job 0","askedAt":0,"reply":{"answer":{"at":1798761600441,"cause":"replay","error":"ship: Error: HTTP 429","keeper":"program Waiting","openCalls":[{"place":"refused.2","node":0,"seq":5}],"progress":2}}}');
INSERT INTO public.toolscope_mail VALUES ('keyed#toolscope-program', 'request', 0, '{"question":"request","askedAt":0,"reply":{"answer":{"version":1,"program":"Waiting","request":"\"keyed\"","incarnation":66248168555906}}}');
INSERT INTO public.toolscope_mail VALUES ('keyed', '', 66248168555906, NULL);
INSERT INTO public.toolscope_mail VALUES ('keyed#toolscope-inbox', 'waits job 0', 0, '{"question":"waits job 0","askedAt":0,"reply":{"answer":{"for":"service","why":"charge: Error: HTTP 503","writes":[{"why":"charge: Error: HTTP 503","needsPerson":false,"call":"98cf0a8e41b4326b","outage":"charge","entry":"01662f3c9efee89c","key":"keyed.2_2uqqial183mccabe/#0","needsResult":true,"schema":{"type":"string"},"open":{"place":"keyed.2","node":0,"seq":4},"retryAt":1798762200474,"since":1798761600482}],"since":1798761600482,"tries":1,"progress":2,"next":1798762200474}}}');
INSERT INTO public.toolscope_mail VALUES ('keyed#toolscope-inbox', 'cutOff 98cf0a8e41b4326b 3', 0, '{"question":"cutOff 98cf0a8e41b4326b 3","askedAt":0,"reply":{"answer":{"seq":3,"at":1798761600482}}}');
INSERT INTO public.toolscope_mail VALUES ('keyed', 'stuck', 0, '{"question":"stuck","askedAt":0,"reply":{"answer":null}}');
INSERT INTO public.toolscope_mail VALUES ('keyed#toolscope-inbox', 'stuck job 0', 0, '{"question":"stuck job 0","askedAt":0,"reply":{"answer":{"at":1798761600487,"cause":"replay","error":"charge: Error: HTTP 503","keeper":"program Waiting","openCalls":[{"place":"keyed.2","node":0,"seq":4}],"progress":2}}}');
INSERT INTO public.toolscope_mail VALUES ('scope#toolscope-program', 'request', 0, '{"question":"request","askedAt":0,"reply":{"answer":{"version":1,"program":"Waiting","request":"\"scope\"","incarnation":139127993053539}}}');
INSERT INTO public.toolscope_mail VALUES ('scope', '', 139127993053539, NULL);
INSERT INTO public.toolscope_mail VALUES ('scope#toolscope-inbox', 'waits job 0', 0, '{"question":"waits job 0","askedAt":0,"reply":{"answer":{"for":"service","why":"look: Error: HTTP 503","writes":[{"why":"look: Error: HTTP 503","needsPerson":false,"call":"49c22f2a09830849","outage":"look","onlyReads":true,"open":{"place":"scope.3","node":0,"seq":6},"retryAt":1798762200526,"since":1798761600533}],"since":1798761600533,"tries":1,"progress":4,"next":1798762200526}}}');
INSERT INTO public.toolscope_mail VALUES ('scope', 'stuck', 0, '{"question":"stuck","askedAt":0,"reply":{"answer":null}}');
INSERT INTO public.toolscope_mail VALUES ('scope#toolscope-inbox', 'stuck job 0', 0, '{"question":"stuck job 0","askedAt":0,"reply":{"answer":{"at":1798761600536,"cause":"replay","error":"look: Error: HTTP 503","keeper":"program Waiting","openCalls":[{"place":"scope.3","node":0,"seq":6}],"progress":4}}}');
INSERT INTO public.toolscope_mail VALUES ('undo#toolscope-program', 'request', 0, '{"question":"request","askedAt":0,"reply":{"answer":{"version":1,"program":"Waiting","request":"\"undo\"","incarnation":128105085819730}}}');
INSERT INTO public.toolscope_mail VALUES ('undo', '', 128105085819730, NULL);
INSERT INTO public.toolscope_mail VALUES ('undo#toolscope-inbox', 'waits job 0', 0, '{"question":"waits job 0","askedAt":0,"reply":{"answer":{"for":"service","why":"book: its undo has failed: Error: HTTP 503","writes":[{"why":"book: its undo has failed: Error: HTTP 503","needsPerson":false,"call":"f5df32dbd17355bc","outage":"book","entry":"1f568d607a86bbec","since":1798761600573}],"since":1798761600573,"tries":1,"progress":4,"next":1798762200565}}}');
INSERT INTO public.toolscope_mail VALUES ('undo#toolscope-inbox', 'cutOff f5df32dbd17355bc 6', 0, '{"question":"cutOff f5df32dbd17355bc 6","askedAt":0,"reply":{"answer":{"seq":6,"at":1798761600573}}}');
INSERT INTO public.toolscope_mail VALUES ('undo', 'stuck', 0, '{"question":"stuck","askedAt":0,"reply":{"answer":null}}');
INSERT INTO public.toolscope_mail VALUES ('undo#toolscope-inbox', 'stuck job 0', 0, '{"question":"stuck job 0","askedAt":0,"reply":{"answer":{"at":1798761600576,"cause":"replay","error":"book: its undo has failed: Error: HTTP 503","keeper":"program Waiting","progress":4}}}');
INSERT INTO public.toolscope_mail VALUES ('doubt#toolscope-program', 'request', 0, '{"question":"request","askedAt":0,"reply":{"answer":{"version":1,"program":"Waiting","request":"\"doubt\"","incarnation":71681125548992}}}');
INSERT INTO public.toolscope_mail VALUES ('doubt', '', 71681125548992, NULL);
INSERT INTO public.toolscope_mail VALUES ('defect#toolscope-inbox', 'claim 5a6a96766f512e3c 0', 0, '{"question":"claim 5a6a96766f512e3c 0","askedAt":0,"reply":{"answer":{"to":"tell","at":1798761601370}}}');
INSERT INTO public.toolscope_mail VALUES ('defect#toolscope-inbox', 'told 5a6a96766f512e3c person0', 0, '{"question":"told 5a6a96766f512e3c person0","askedAt":0,"reply":{"answer":null}}');
INSERT INTO public.toolscope_mail VALUES ('doubt#toolscope-inbox', 'waits job 0', 0, '{"question":"waits job 0","askedAt":0,"reply":{"answer":{"for":"operator","why":"wire: Error: HTTP 502","writes":[{"why":"wire: Error: HTTP 502","needsPerson":true,"call":"3d692e16f6777b5c","outage":"wire","entry":"ef6e628c5124519e","key":"doubt.2_2koh76c2l9fbrm37/#0","needsResult":true,"schema":{"type":"string"},"open":{"place":"doubt.2","node":0,"seq":4},"retryAt":1798762200596,"since":1798761600601}],"since":1798761600601,"tries":1,"progress":2}}}');
INSERT INTO public.toolscope_mail VALUES ('doubt#toolscope-inbox', 'cutOff 3d692e16f6777b5c 3', 0, '{"question":"cutOff 3d692e16f6777b5c 3","askedAt":0,"reply":{"answer":{"seq":3,"at":1798761600601}}}');
INSERT INTO public.toolscope_mail VALUES ('defect#toolscope-program', 'request', 0, '{"question":"request","askedAt":0,"reply":{"answer":{"version":1,"program":"Waiting","request":"\"defect\"","incarnation":36589827530713}}}');
INSERT INTO public.toolscope_mail VALUES ('defect', '', 36589827530713, NULL);
INSERT INTO public.toolscope_mail VALUES ('defect#toolscope-inbox', 'waits job 0', 0, '{"question":"waits job 0","askedAt":0,"reply":{"answer":{"for":"operator","why":"a bug","writes":[],"since":1798761600619,"tries":1,"progress":2}}}');
INSERT INTO public.toolscope_mail VALUES ('defect', 'stuck', 0, '{"question":"stuck","askedAt":0,"reply":{"answer":null}}');
INSERT INTO public.toolscope_mail VALUES ('defect#toolscope-inbox', 'stuck job 0', 0, '{"question":"stuck job 0","askedAt":0,"reply":{"answer":{"at":1798761600621,"cause":"crashes","error":"a bug","keeper":"program Waiting","progress":2}}}');
INSERT INTO public.toolscope_mail VALUES ('sleep#toolscope-program', 'request', 0, '{"question":"request","askedAt":0,"reply":{"answer":{"version":1,"program":"Waiting","request":"\"sleep\"","incarnation":54371616875076}}}');
INSERT INTO public.toolscope_mail VALUES ('sleep', '', 54371616875076, NULL);
INSERT INTO public.toolscope_mail VALUES ('keyed#toolscope-inbox', 'claim 5a6aba9a56ab74b9 0', 0, '{"question":"claim 5a6aba9a56ab74b9 0","askedAt":0,"reply":{"answer":{"to":"wait","at":1798761601365}}}');
INSERT INTO public.toolscope_mail VALUES ('scope#toolscope-inbox', 'claim 5a6a30ac3e537ead 0', 0, '{"question":"claim 5a6a30ac3e537ead 0","askedAt":0,"reply":{"answer":{"to":"wait","at":1798761601369}}}');
INSERT INTO public.toolscope_mail VALUES ('read#toolscope-inbox', 'claim 5a6a86e6cb84e058 0', 0, '{"question":"claim 5a6a86e6cb84e058 0","askedAt":0,"reply":{"answer":{"to":"wait","at":1798761601381}}}');
INSERT INTO public.toolscope_mail VALUES ('scope#toolscope-inbox', 'done 5a6a30ac3e537ead 0', 0, '{"question":"done 5a6a30ac3e537ead 0","askedAt":0,"reply":{"answer":{"next":1798762200536}}}');
INSERT INTO public.toolscope_mail VALUES ('keyed#toolscope-inbox', 'done 5a6aba9a56ab74b9 0', 0, '{"question":"done 5a6aba9a56ab74b9 0","askedAt":0,"reply":{"answer":{"next":1798762200487}}}');
INSERT INTO public.toolscope_mail VALUES ('undo#toolscope-inbox', 'claim 5a6a826d9a0fbc10 0', 0, '{"question":"claim 5a6a826d9a0fbc10 0","askedAt":0,"reply":{"answer":{"to":"wait","at":1798761601394}}}');
INSERT INTO public.toolscope_mail VALUES ('doubt#toolscope-inbox', 'claim ef6e628c5124519e 0', 0, '{"question":"claim ef6e628c5124519e 0","askedAt":0,"reply":{"answer":{"to":"tell","at":1798761601395}}}');
INSERT INTO public.toolscope_mail VALUES ('refused#toolscope-inbox', 'claim 5a6a2cc528f7e6af 0', 0, '{"question":"claim 5a6a2cc528f7e6af 0","askedAt":0,"reply":{"answer":{"to":"wait","at":1798761601397}}}');
INSERT INTO public.toolscope_mail VALUES ('read#toolscope-inbox', 'done 5a6a86e6cb84e058 0', 0, '{"question":"done 5a6a86e6cb84e058 0","askedAt":0,"reply":{"answer":{"next":1798762200395}}}');
INSERT INTO public.toolscope_mail VALUES ('undo#toolscope-inbox', 'done 5a6a826d9a0fbc10 0', 0, '{"question":"done 5a6a826d9a0fbc10 0","askedAt":0,"reply":{"answer":{"next":1798762200576}}}');
INSERT INTO public.toolscope_mail VALUES ('doubt#toolscope-inbox', 'told ef6e628c5124519e person0', 0, '{"question":"told ef6e628c5124519e person0","askedAt":0,"reply":{"answer":null}}');
INSERT INTO public.toolscope_mail VALUES ('refused#toolscope-inbox', 'done 5a6a2cc528f7e6af 0', 0, '{"question":"done 5a6a2cc528f7e6af 0","askedAt":0,"reply":{"answer":{"next":1798762200441}}}');
INSERT INTO public.toolscope_mail VALUES ('doubt#toolscope-inbox', 'done ef6e628c5124519e 0', 0, '{"question":"done ef6e628c5124519e 0","askedAt":0,"reply":{"answer":{}}}');
INSERT INTO public.toolscope_mail VALUES ('defect#toolscope-inbox', 'done 5a6a96766f512e3c 0', 0, '{"question":"done 5a6a96766f512e3c 0","askedAt":0,"reply":{"answer":{}}}');
INSERT INTO public.toolscope_marks_migrations VALUES (1, '2027-01-09 22:47:47.072085+00', 'marks');
INSERT INTO public.toolscope_migrations VALUES (1, '2027-01-09 22:47:46.976715+00', 'log');
INSERT INTO public.toolscope_migrations VALUES (2, '2027-01-09 22:47:46.976715+00', 'formats');
INSERT INTO public.toolscope_sessions VALUES ('signal', 862985464, 'elsewhere', 0, 6, 862985464);
INSERT INTO public.toolscope_sessions VALUES ('late', 728834404, 'elsewhere', 0, 6, 728834404);
INSERT INTO public.toolscope_sessions VALUES ('child', 666706224, 'elsewhere', 0, 6, 666706224);
INSERT INTO public.toolscope_sessions VALUES ('parent', 400111793, 'elsewhere', 0, 6, 400111793);
INSERT INTO public.toolscope_sessions VALUES ('failed', 64309064, 'elsewhere', 0, 2, 64309064);
INSERT INTO public.toolscope_sessions VALUES ('stopped', 698175007, 'elsewhere', 0, 6, 698175007);
INSERT INTO public.toolscope_sessions VALUES ('unread', 754684908, 'elsewhere', 0, 2, 754684908);
INSERT INTO public.toolscope_sessions VALUES ('approval', 1036394340, 'elsewhere', 0, 2, 1036394340);
INSERT INTO public.toolscope_sessions VALUES ('question', 918321497, 'elsewhere', 0, 2, 918321497);
INSERT INTO public.toolscope_sessions VALUES ('timeout', 674270458, 'elsewhere', 0, 5, 674270458);
INSERT INTO public.toolscope_sessions VALUES ('read', 595180180, 'elsewhere', 0, 5, 595180180);
INSERT INTO public.toolscope_sessions VALUES ('refused', 433216239, 'elsewhere', 0, 5, 433216239);
INSERT INTO public.toolscope_sessions VALUES ('keyed', 438916319, 'elsewhere', 0, 5, 438916319);
INSERT INTO public.toolscope_sessions VALUES ('scope', 301708296, 'elsewhere', 0, 5, 301708296);
INSERT INTO public.toolscope_sessions VALUES ('undo', 1071956589, 'elsewhere', 0, 5, 1071956589);
INSERT INTO public.toolscope_sessions VALUES ('doubt', 1037300762, 'elsewhere', 0, 5, 1037300762);
INSERT INTO public.toolscope_sessions VALUES ('defect', 923534040, 'elsewhere', 0, 2, 923534040);
INSERT INTO public.toolscope_sessions VALUES ('sleep', 86941974, 'elsewhere', 0, 2, 86941974);
INSERT INTO public.toolscope_ticks VALUES ('signal', 0, 1798761600327, '{"seq":0,"time":1798761600326,"age":0.7770000000018626,"parts":[{"run":"signal.1","events":[],"starts":[0],"opened":{"plan":{"call":"payFor","params":{"job":"signal"}},"contracts":{"payFor":{"repeat":"never","commit":"atStart","failure":"maybe","interruption":"beforeCommit","asserted":"operator","effect":"destructive"}},"names":{},"settings":{"id":"signal.1","place":"signal.1","keys":"signal.1_712v29kc0kr164as","questionIds":"signal.1","top":"signal.1","epoch":1,"rules":3,"drain":2000,"undo":5000,"timeout":30000,"concurrency":8,"isShared":false},"approvals":[]},"turn":{"of":"","after":[]}}],"marks":[{"op":"start","call":"9912e88c0177db79","hash":""}],"salt":"_712v29kc0kr164as","seed":"_kc8cvjo2rekhom2q","rules":3,"isUnowned":true,"keeper":"program Parcel","format":2}', 862985464, 1, '[{"op":"start","call":"9912e88c0177db79","hash":""}]');
INSERT INTO public.toolscope_ticks VALUES ('signal', 1, 1798761600331, '{"seq":1,"time":1798761600330,"age":4.619999999995343,"parts":[{"run":"signal.1","events":[{"type":"ended","node":0,"attempt":1,"end":{"end":"success"},"acted":"stuck","result":"success","effect":{"ordinal":0,"key":"signal.1_712v29kc0kr164as/#0","order":2,"state":"committed","hasValue":false}}],"starts":[]}],"marks":[{"op":"forget","call":"9912e88c0177db79"}]}', 862985464, 1, '[{"op":"forget","call":"9912e88c0177db79"}]');
INSERT INTO public.toolscope_ticks VALUES ('signal', 2, 1798761600333, '{"seq":2,"time":1798761600333,"age":7.535999999963678,"parts":[{"run":"signal.2","events":[],"starts":[0],"opened":{"plan":{"call":"signal delivered","params":{}},"contracts":{"signal delivered":{"asserted":"operator","effect":"none"}},"names":{},"settings":{"id":"signal.2","place":"signal.2","keys":"signal.2_712v29kc0kr164as","questionIds":"signal.2","top":"signal.2","epoch":2,"rules":3,"drain":2000,"undo":5000,"concurrency":8,"isShared":false},"approvals":[]},"turn":{"of":"","after":["signal.1"]}}]}', 862985464, 1, NULL);
INSERT INTO public.toolscope_ticks VALUES ('signal', 3, 1798761600335, '{"seq":3,"time":1798761600335,"age":9.019999999960419,"parts":[],"turn":{"of":"signal.2@1","after":[],"run":"signal.2@1?0"}}', 862985464, 1, NULL);
INSERT INTO public.toolscope_ticks VALUES ('signal', 4, 1798761600335, '{"seq":4,"time":1798761600335,"age":9.527999999991152,"parts":[{"run":"signal.2","events":[{"type":"question","node":0,"attempt":1,"ordinal":0,"question":{"id":"signal.2/?0","runId":"signal.2","call":"/","tool":"signal delivered","kind":"question","prompt":"the signal \"delivered\"","signal":"delivered","schema":{"type":"object","properties":{"entry":{"type":"string"},"value":{"type":"string"}},"required":["entry","value"],"additionalProperties":true},"state":"open","askedAt":1798761600335}}],"starts":[]}],"format":6}', 862985464, NULL, NULL);
INSERT INTO public.toolscope_ticks VALUES ('signal', 5, 1798761600336, '{"seq":5,"time":1798761600335,"age":9.855999999970663,"parts":[{"run":"signal.2","events":[{"type":"asks","node":0}],"starts":[]}]}', 862985464, 1, NULL);
INSERT INTO public.toolscope_ticks VALUES ('late', 0, 1798761600560, '{"seq":0,"time":1798761600559,"age":1.1020000000135042,"parts":[{"run":"late.1","events":[],"starts":[0],"opened":{"plan":{"call":"payFor","params":{"job":"late"}},"contracts":{"payFor":{"repeat":"never","commit":"atStart","failure":"maybe","interruption":"beforeCommit","asserted":"operator","effect":"destructive"}},"names":{},"settings":{"id":"late.1","place":"late.1","keys":"late.1_v2ofieq800ojbcb6","questionIds":"late.1","top":"late.1","epoch":1,"rules":3,"drain":2000,"undo":5000,"timeout":30000,"concurrency":8,"isShared":false},"approvals":[]},"turn":{"of":"","after":[]}}],"marks":[{"op":"start","call":"746a9d49666a1cc0","hash":""}],"salt":"_v2ofieq800ojbcb6","seed":"_nmuubm6otjln339r","rules":3,"isUnowned":true,"keeper":"program Parcel","format":2}', 728834404, 1, '[{"op":"start","call":"746a9d49666a1cc0","hash":""}]');
INSERT INTO public.toolscope_ticks VALUES ('late', 1, 1798761600564, '{"seq":1,"time":1798761600564,"age":5.77800000004936,"parts":[{"run":"late.1","events":[{"type":"ended","node":0,"attempt":1,"end":{"end":"success"},"acted":"stuck","result":"success","effect":{"ordinal":0,"key":"late.1_v2ofieq800ojbcb6/#0","order":2,"state":"committed","hasValue":false}}],"starts":[]}],"marks":[{"op":"forget","call":"746a9d49666a1cc0"}]}', 728834404, 1, '[{"op":"forget","call":"746a9d49666a1cc0"}]');
INSERT INTO public.toolscope_ticks VALUES ('late', 2, 1798761600568, '{"seq":2,"time":1798761600568,"age":9.416000000026543,"parts":[{"run":"late.2","events":[],"starts":[0],"opened":{"plan":{"call":"signal delivered","params":{}},"contracts":{"signal delivered":{"asserted":"operator","effect":"none"}},"names":{},"settings":{"id":"late.2","place":"late.2","keys":"late.2_v2ofieq800ojbcb6","questionIds":"late.2","top":"late.2","epoch":2,"rules":3,"drain":2000,"undo":5000,"concurrency":8,"isShared":false},"approvals":[]},"turn":{"of":"","after":["late.1"]}}]}', 728834404, 1, NULL);
INSERT INTO public.toolscope_ticks VALUES ('late', 3, 1798761600570, '{"seq":3,"time":1798761600569,"age":11.356000000028871,"parts":[{"run":"late~pause1","events":[],"starts":[0],"opened":{"plan":{"call":"pause","params":{}},"contracts":{"pause":{"asserted":"operator","effect":"none"}},"names":{},"settings":{"id":"late~pause","place":"late~pause1","keys":"late~pause_v2ofieq800ojbcb6","questionIds":"late~pause1","top":"late~pause1","epoch":2,"rules":3,"drain":2000,"undo":5000,"concurrency":8,"isShared":false,"pause":1800000},"approvals":[]},"turn":{"of":"","after":[]}}]}', 728834404, 1, NULL);
INSERT INTO public.toolscope_ticks VALUES ('late', 4, 1798761600571, '{"seq":4,"time":1798761600571,"age":12.805000000051223,"parts":[],"turn":{"of":"late.2@1","after":[],"run":"late.2@1?0"}}', 728834404, 1, NULL);
INSERT INTO public.toolscope_ticks VALUES ('late', 5, 1798761600571, '{"seq":5,"time":1798761600571,"age":13.276000000012573,"parts":[{"run":"late.2","events":[{"type":"question","node":0,"attempt":1,"ordinal":0,"question":{"id":"late.2/?0","runId":"late.2","call":"/","tool":"signal delivered","kind":"question","prompt":"the signal \"delivered\"","signal":"delivered","schema":{"type":"object","properties":{"entry":{"type":"string"},"value":{"type":"string"}},"required":["entry","value"],"additionalProperties":true},"state":"open","askedAt":1798761600571}}],"starts":[]}],"format":6}', 728834404, NULL, NULL);
INSERT INTO public.toolscope_ticks VALUES ('late', 6, 1798761600572, '{"seq":6,"time":1798761600572,"age":13.588000000047032,"parts":[{"run":"late.2","events":[{"type":"asks","node":0}],"starts":[]}]}', 728834404, 1, NULL);
INSERT INTO public.toolscope_ticks VALUES ('late', 7, 1798761600577, '{"seq":7,"time":1798761600577,"age":18.70200000004843,"parts":[],"wakeAt":1798763400569,"rest":{"timeoutAt":1798763400569}}', 728834404, NULL, NULL);
INSERT INTO public.toolscope_ticks VALUES ('unread', 0, 1798761600668, '{"seq":0,"time":1798761600668,"age":0.5610000000451691,"parts":[{"run":"unread.1","events":[],"starts":[0],"opened":{"plan":{"call":"payFor","params":{"job":"unread"}},"contracts":{"payFor":{"repeat":"never","commit":"atStart","failure":"maybe","interruption":"beforeCommit","asserted":"operator","effect":"destructive"}},"names":{},"settings":{"id":"unread.1","place":"unread.1","keys":"unread.1_rofs81vtndavsqhs","questionIds":"unread.1","top":"unread.1","epoch":1,"rules":3,"drain":2000,"undo":5000,"timeout":30000,"concurrency":8,"isShared":false},"approvals":[]},"turn":{"of":"","after":[]}}],"marks":[{"op":"start","call":"12615d4c8d170464","hash":""}],"salt":"_rofs81vtndavsqhs","seed":"_2ncdrr4c2onuvh7s","rules":3,"isUnowned":true,"keeper":"program Parcel","format":2}', 754684908, 1, '[{"op":"start","call":"12615d4c8d170464","hash":""}]');
INSERT INTO public.toolscope_ticks VALUES ('unread', 1, 1798761600670, '{"seq":1,"time":1798761600670,"age":2.6160000000381842,"parts":[{"run":"unread.1","events":[{"type":"ended","node":0,"attempt":1,"end":{"end":"success"},"acted":"stuck","result":"success","effect":{"ordinal":0,"key":"unread.1_rofs81vtndavsqhs/#0","order":2,"state":"committed","hasValue":false}}],"starts":[]}],"marks":[{"op":"forget","call":"12615d4c8d170464"}]}', 754684908, 1, '[{"op":"forget","call":"12615d4c8d170464"}]');
INSERT INTO public.toolscope_ticks VALUES ('unread', 2, 1798761600672, '{"seq":2,"time":1798761600672,"age":4.862000000022817,"parts":[{"run":"unread~pause1","events":[],"starts":[0],"opened":{"plan":{"call":"pause","params":{}},"contracts":{"pause":{"asserted":"operator","effect":"none"}},"names":{},"settings":{"id":"unread~pause","place":"unread~pause1","keys":"unread~pause_rofs81vtndavsqhs","questionIds":"unread~pause1","top":"unread~pause1","epoch":1,"rules":3,"drain":2000,"undo":5000,"concurrency":8,"isShared":false,"pause":1800000},"approvals":[]},"turn":{"of":"","after":["unread.1"]}}]}', 754684908, 1, NULL);
INSERT INTO public.toolscope_ticks VALUES ('parent', 0, 1798761600780, '{"seq":0,"time":1798761600780,"age":0.7920000000158325,"parts":[{"run":"parent.1","events":[],"starts":[0],"opened":{"plan":{"call":"payFor","params":{"job":"parent"}},"contracts":{"payFor":{"repeat":"never","commit":"atStart","failure":"maybe","interruption":"beforeCommit","asserted":"operator","effect":"destructive"}},"names":{},"settings":{"id":"parent.1","place":"parent.1","keys":"parent.1_1rv2l1d9rmkp1sjf","questionIds":"parent.1","top":"parent.1","epoch":1,"rules":3,"drain":2000,"undo":5000,"timeout":30000,"concurrency":8,"isShared":false},"approvals":[]},"turn":{"of":"","after":[]}}],"marks":[{"op":"start","call":"f158a191c1bcb0d2","hash":""}],"salt":"_1rv2l1d9rmkp1sjf","seed":"_aq5ijik44j67gpt1","rules":3,"isUnowned":true,"keeper":"program Parcel","format":2}', 400111793, 1, '[{"op":"start","call":"f158a191c1bcb0d2","hash":""}]');
INSERT INTO public.toolscope_ticks VALUES ('parent', 1, 1798761600782, '{"seq":1,"time":1798761600782,"age":2.8099999999976717,"parts":[{"run":"parent.1","events":[{"type":"ended","node":0,"attempt":1,"end":{"end":"success"},"acted":"stuck","result":"success","effect":{"ordinal":0,"key":"parent.1_1rv2l1d9rmkp1sjf/#0","order":2,"state":"committed","hasValue":false}}],"starts":[]}],"marks":[{"op":"forget","call":"f158a191c1bcb0d2"}]}', 400111793, 1, '[{"op":"forget","call":"f158a191c1bcb0d2"}]');
INSERT INTO public.toolscope_ticks VALUES ('parent', 2, 1798761600784, '{"seq":2,"time":1798761600784,"age":4.902999999991152,"parts":[],"input":{"kind":"patch","place":"parent~patch:toolscope/programs","value":true},"format":6}', 400111793, 1, NULL);
INSERT INTO public.toolscope_ticks VALUES ('parent', 3, 1798761600785, '{"seq":3,"time":1798761600784,"age":5.74800000002142,"parts":[{"run":"parent.2","events":[],"starts":[0],"opened":{"plan":{"call":"toolscope/run child","params":{}},"contracts":{"toolscope/run child":{"asserted":"operator","effect":"none"}},"names":{},"settings":{"id":"parent.2","place":"parent.2","keys":"parent.2_1rv2l1d9rmkp1sjf","questionIds":"parent.2","top":"parent.2","epoch":2,"rules":3,"drain":2000,"undo":5000,"concurrency":8,"isShared":false},"approvals":[]},"turn":{"of":"","after":["parent.1"]}}]}', 400111793, 1, NULL);
INSERT INTO public.toolscope_ticks VALUES ('child', 0, 1798761600802, '{"seq":0,"time":1798761600802,"age":0.7019999999902211,"parts":[{"run":"child.1","events":[],"starts":[0],"opened":{"plan":{"call":"payFor","params":{"job":"child"}},"contracts":{"payFor":{"repeat":"never","commit":"atStart","failure":"maybe","interruption":"beforeCommit","asserted":"operator","effect":"destructive"}},"names":{},"settings":{"id":"child.1","place":"child.1","keys":"child.1_aa0b98862ten9tr6","questionIds":"child.1","top":"child.1","epoch":1,"rules":3,"drain":2000,"undo":5000,"timeout":30000,"concurrency":8,"isShared":false},"approvals":[]},"turn":{"of":"","after":[]}}],"marks":[{"op":"start","call":"e2df6ab1c1184378","hash":""}],"salt":"_aa0b98862ten9tr6","seed":"_28v3ep67s2ib51q2","rules":3,"isUnowned":true,"keeper":"program Parcel","format":2}', 666706224, 1, '[{"op":"start","call":"e2df6ab1c1184378","hash":""}]');
INSERT INTO public.toolscope_ticks VALUES ('child', 1, 1798761600804, '{"seq":1,"time":1798761600804,"age":2.647999999986496,"parts":[{"run":"child.1","events":[{"type":"ended","node":0,"attempt":1,"end":{"end":"success"},"acted":"stuck","result":"success","effect":{"ordinal":0,"key":"child.1_aa0b98862ten9tr6/#0","order":2,"state":"committed","hasValue":false}}],"starts":[]}],"marks":[{"op":"forget","call":"e2df6ab1c1184378"}]}', 666706224, 1, '[{"op":"forget","call":"e2df6ab1c1184378"}]');
INSERT INTO public.toolscope_ticks VALUES ('child', 2, 1798761600807, '{"seq":2,"time":1798761600807,"age":5.782000000006519,"parts":[{"run":"child.2","events":[],"starts":[0],"opened":{"plan":{"call":"signal delivered","params":{}},"contracts":{"signal delivered":{"asserted":"operator","effect":"none"}},"names":{},"settings":{"id":"child.2","place":"child.2","keys":"child.2_aa0b98862ten9tr6","questionIds":"child.2","top":"child.2","epoch":2,"rules":3,"drain":2000,"undo":5000,"concurrency":8,"isShared":false},"approvals":[]},"turn":{"of":"","after":["child.1"]}}]}', 666706224, 1, NULL);
INSERT INTO public.toolscope_ticks VALUES ('child', 3, 1798761600808, '{"seq":3,"time":1798761600808,"age":7.017999999981839,"parts":[],"turn":{"of":"child.2@1","after":[],"run":"child.2@1?0"}}', 666706224, 1, NULL);
INSERT INTO public.toolscope_ticks VALUES ('child', 4, 1798761600809, '{"seq":4,"time":1798761600809,"age":7.4689999999827705,"parts":[{"run":"child.2","events":[{"type":"question","node":0,"attempt":1,"ordinal":0,"question":{"id":"child.2/?0","runId":"child.2","call":"/","tool":"signal delivered","kind":"question","prompt":"the signal \"delivered\"","signal":"delivered","schema":{"type":"object","properties":{"entry":{"type":"string"},"value":{"type":"string"}},"required":["entry","value"],"additionalProperties":true},"state":"open","askedAt":1798761600809}}],"starts":[]}],"format":6}', 666706224, NULL, NULL);
INSERT INTO public.toolscope_ticks VALUES ('child', 5, 1798761600809, '{"seq":5,"time":1798761600809,"age":7.775999999954365,"parts":[{"run":"child.2","events":[{"type":"asks","node":0}],"starts":[]}]}', 666706224, 1, NULL);
INSERT INTO public.toolscope_ticks VALUES ('stopped', 6, 1798761601408, '{"seq":6,"time":1798761601408,"age":15.290000000037253,"waited":367,"parts":[{"run":"stopped.2","events":[{"type":"stop","node":0,"reason":{"source":"parent","reason":"the session was stopped"}},{"type":"abandoned","node":0,"reason":{"source":"parent","reason":"the owner of the fan-out was interrupted"}}],"starts":[]}],"isResumed":true,"keeper":"program Parcel","format":2}', 698175007, 1, NULL);
INSERT INTO public.toolscope_ticks VALUES ('stopped', 7, 1798761601408, '{"seq":7,"time":1798761601408,"age":15.707000000053085,"waited":367,"parts":[{"run":"stopped.2","events":[{"type":"withdrawn","node":0,"question":"stopped.2/?0","reason":"the session was stopped"}],"starts":[]}]}', 698175007, NULL, NULL);
INSERT INTO public.toolscope_ticks VALUES ('stopped', 8, 1798761601408, '{"seq":8,"time":1798761601408,"age":15.876000000047497,"waited":367,"parts":[{"run":"stopped.2","events":[{"type":"ended","node":0,"attempt":2,"end":{"end":"refused"},"refusal":"stop","result":"failure","acted":"no"}],"starts":[]}]}', 698175007, 1, NULL);
INSERT INTO public.toolscope_ticks VALUES ('stopped', 9, 1798761601412, '{"seq":9,"time":1798761601412,"age":19.916000000026543,"waited":367,"parts":[],"end":"interrupted"}', 698175007, NULL, NULL);
INSERT INTO public.toolscope_ticks VALUES ('unread', 3, 1798761601675, '{"seq":3,"time":1798761601675,"age":1007.369000000006,"parts":[],"wakeAt":1798763400673}', 754684908, NULL, NULL);
INSERT INTO public.toolscope_ticks VALUES ('parent', 4, 1798761600826, '{"seq":4,"time":1798761600826,"age":46.992000000027474,"parts":[{"run":"parent.2","events":[{"type":"ended","node":0,"attempt":1,"end":{"end":"success","json":{"key":"85e067d0bf54a7b1","incarnation":58457555504300}},"acted":"no","result":"success"}],"starts":[]}]}', 400111793, 1, NULL);
INSERT INTO public.toolscope_ticks VALUES ('parent', 5, 1798761600828, '{"seq":5,"time":1798761600828,"age":49.46899999998277,"parts":[{"run":"parent.3","events":[],"starts":[0],"opened":{"plan":{"call":"signal toolscope/child 85e067d0bf54a7b1 child","params":{}},"contracts":{"signal toolscope/child 85e067d0bf54a7b1 child":{"asserted":"operator","effect":"none"}},"names":{},"settings":{"id":"parent.3","place":"parent.3","keys":"parent.3_1rv2l1d9rmkp1sjf","questionIds":"parent.3","top":"parent.3","epoch":3,"rules":3,"drain":2000,"undo":5000,"concurrency":8,"isShared":false},"approvals":[]},"turn":{"of":"","after":["parent.2"]}}]}', 400111793, 1, NULL);
INSERT INTO public.toolscope_ticks VALUES ('parent', 6, 1798761600830, '{"seq":6,"time":1798761600829,"age":50.76299999997718,"parts":[],"turn":{"of":"parent.3@1","after":[],"run":"parent.3@1?0"}}', 400111793, 1, NULL);
INSERT INTO public.toolscope_ticks VALUES ('parent', 7, 1798761600830, '{"seq":7,"time":1798761600830,"age":51.494000000006054,"parts":[{"run":"parent.3","events":[{"type":"question","node":0,"attempt":1,"ordinal":0,"question":{"id":"parent.3/?0","runId":"parent.3","call":"/","tool":"signal toolscope/child 85e067d0bf54a7b1 child","kind":"question","prompt":"the signal \"toolscope/child 85e067d0bf54a7b1 child\"","signal":"toolscope/child 85e067d0bf54a7b1 child","schema":{"type":"object","properties":{"entry":{"type":"string"},"value":{"anyOf":[{"type":"string"},{"type":"null"}]}},"required":["entry","value"],"additionalProperties":true},"state":"open","askedAt":1798761600830,"expiresAt":1798765200830}}],"starts":[]}]}', 400111793, NULL, NULL);
INSERT INTO public.toolscope_ticks VALUES ('parent', 8, 1798761600831, '{"seq":8,"time":1798761600831,"age":51.88799999997718,"parts":[{"run":"parent.3","events":[{"type":"asks","node":0}],"starts":[]}]}', 400111793, 1, NULL);
INSERT INTO public.toolscope_ticks VALUES ('failed', 0, 1798761600897, '{"seq":0,"time":1798761600897,"age":0.6710000000311993,"parts":[{"run":"failed.1","events":[],"starts":[0],"opened":{"plan":{"call":"payFor","params":{"job":"failed"}},"contracts":{"payFor":{"repeat":"never","commit":"atStart","failure":"maybe","interruption":"beforeCommit","asserted":"operator","effect":"destructive"}},"names":{},"settings":{"id":"failed.1","place":"failed.1","keys":"failed.1_4mnnfe2cc9qphbt8","questionIds":"failed.1","top":"failed.1","epoch":1,"rules":3,"drain":2000,"undo":5000,"timeout":30000,"concurrency":8,"isShared":false},"approvals":[]},"turn":{"of":"","after":[]}}],"marks":[{"op":"start","call":"edb953817f6da0a0","hash":""}],"salt":"_4mnnfe2cc9qphbt8","seed":"_960s1vo38uqu4b6e","rules":3,"isUnowned":true,"keeper":"program Parcel","format":2}', 64309064, 1, '[{"op":"start","call":"edb953817f6da0a0","hash":""}]');
INSERT INTO public.toolscope_ticks VALUES ('failed', 1, 1798761600901, '{"seq":1,"time":1798761600901,"age":4.472000000008848,"parts":[{"run":"failed.1","events":[{"type":"ended","node":0,"attempt":1,"end":{"end":"success"},"acted":"stuck","result":"success","effect":{"ordinal":0,"key":"failed.1_4mnnfe2cc9qphbt8/#0","order":2,"state":"committed","hasValue":false}}],"starts":[]}],"marks":[{"op":"forget","call":"edb953817f6da0a0"}]}', 64309064, 1, '[{"op":"forget","call":"edb953817f6da0a0"}]');
INSERT INTO public.toolscope_ticks VALUES ('failed', 2, 1798761600903, '{"seq":2,"time":1798761600903,"age":6.5420000000158325,"parts":[],"end":"failed"}', 64309064, 1, NULL);
INSERT INTO public.toolscope_ticks VALUES ('stopped', 0, 1798761601026, '{"seq":0,"time":1798761601026,"age":1.349999999976717,"parts":[{"run":"stopped.1","events":[],"starts":[0],"opened":{"plan":{"call":"payFor","params":{"job":"stopped"}},"contracts":{"payFor":{"repeat":"never","commit":"atStart","failure":"maybe","interruption":"beforeCommit","asserted":"operator","effect":"destructive"}},"names":{},"settings":{"id":"stopped.1","place":"stopped.1","keys":"stopped.1_dl7j3u1dlvc3246v","questionIds":"stopped.1","top":"stopped.1","epoch":1,"rules":3,"drain":2000,"undo":5000,"timeout":30000,"concurrency":8,"isShared":false},"approvals":[]},"turn":{"of":"","after":[]}}],"marks":[{"op":"start","call":"231cd47258b29cc9","hash":""}],"salt":"_dl7j3u1dlvc3246v","seed":"_oksohdc4c2kduo2o","rules":3,"isUnowned":true,"keeper":"program Parcel","format":2}', 698175006, 1, '[{"op":"start","call":"231cd47258b29cc9","hash":""}]');
INSERT INTO public.toolscope_ticks VALUES ('stopped', 1, 1798761601030, '{"seq":1,"time":1798761601029,"age":4.721000000019558,"parts":[{"run":"stopped.1","events":[{"type":"ended","node":0,"attempt":1,"end":{"end":"success"},"acted":"stuck","result":"success","effect":{"ordinal":0,"key":"stopped.1_dl7j3u1dlvc3246v/#0","order":2,"state":"committed","hasValue":false}}],"starts":[]}],"marks":[{"op":"forget","call":"231cd47258b29cc9"}]}', 698175006, 1, '[{"op":"forget","call":"231cd47258b29cc9"}]');
INSERT INTO public.toolscope_ticks VALUES ('stopped', 2, 1798761601034, '{"seq":2,"time":1798761601034,"age":8.945999999996275,"parts":[{"run":"stopped.2","events":[],"starts":[0],"opened":{"plan":{"call":"signal delivered","params":{}},"contracts":{"signal delivered":{"asserted":"operator","effect":"none"}},"names":{},"settings":{"id":"stopped.2","place":"stopped.2","keys":"stopped.2_dl7j3u1dlvc3246v","questionIds":"stopped.2","top":"stopped.2","epoch":2,"rules":3,"drain":2000,"undo":5000,"concurrency":8,"isShared":false},"approvals":[]},"turn":{"of":"","after":["stopped.1"]}}]}', 698175006, 1, NULL);
INSERT INTO public.toolscope_ticks VALUES ('stopped', 3, 1798761601036, '{"seq":3,"time":1798761601036,"age":11.01600000000326,"parts":[],"turn":{"of":"stopped.2@1","after":[],"run":"stopped.2@1?0"}}', 698175006, 1, NULL);
INSERT INTO public.toolscope_ticks VALUES ('stopped', 4, 1798761601036, '{"seq":4,"time":1798761601036,"age":11.449000000022352,"parts":[{"run":"stopped.2","events":[{"type":"question","node":0,"attempt":1,"ordinal":0,"question":{"id":"stopped.2/?0","runId":"stopped.2","call":"/","tool":"signal delivered","kind":"question","prompt":"the signal \"delivered\"","signal":"delivered","schema":{"type":"object","properties":{"entry":{"type":"string"},"value":{"type":"string"}},"required":["entry","value"],"additionalProperties":true},"state":"open","askedAt":1798761601036}}],"starts":[]}],"format":6}', 698175006, NULL, NULL);
INSERT INTO public.toolscope_ticks VALUES ('stopped', 5, 1798761601037, '{"seq":5,"time":1798761601037,"age":11.884000000020023,"parts":[{"run":"stopped.2","events":[{"type":"asks","node":0}],"starts":[]}]}', 698175006, 1, NULL);
INSERT INTO public.toolscope_ticks VALUES ('approval', 0, 1798761600218, '{"seq":0,"time":1798761600217,"age":1.838999999978114,"parts":[{"run":"approval.1","events":[],"starts":[0],"opened":{"plan":{"call":"deposit","params":{"job":"approval"}},"contracts":{"deposit":{"repeat":"never","commit":"atStart","failure":"maybe","interruption":"beforeCommit","asserted":"operator","effect":"destructive"}},"names":{},"settings":{"id":"approval.1","place":"approval.1","keys":"approval.1_q7a55ibpafoev72g","questionIds":"approval.1","top":"approval.1","epoch":1,"rules":3,"drain":2000,"undo":5000,"timeout":30000,"concurrency":8,"isShared":false},"approvals":[]},"turn":{"of":"","after":[]}}],"marks":[{"op":"start","call":"35fcec1084d74282","hash":""}],"salt":"_q7a55ibpafoev72g","seed":"_er6406nmfku48vbj","rules":3,"isUnowned":true,"keeper":"program Waiting","format":2}', 1036394340, 1, '[{"op":"start","call":"35fcec1084d74282","hash":""}]');
INSERT INTO public.toolscope_ticks VALUES ('approval', 1, 1798761600225, '{"seq":1,"time":1798761600225,"age":9.331999999994878,"parts":[{"run":"approval.1","events":[{"type":"ended","node":0,"attempt":1,"end":{"end":"success","json":"done"},"acted":"stuck","result":"success","effect":{"ordinal":0,"key":"approval.1_q7a55ibpafoev72g/#0","order":2,"state":"committed","hasValue":false}}],"starts":[]}],"marks":[{"op":"forget","call":"35fcec1084d74282"}]}', 1036394340, 1, '[{"op":"forget","call":"35fcec1084d74282"}]');
INSERT INTO public.toolscope_ticks VALUES ('approval', 2, 1798761600234, '{"seq":2,"time":1798761600233,"age":17.722999999998137,"parts":[{"run":"approval.2","events":[],"starts":[],"opened":{"plan":{"call":"mail","params":{}},"contracts":{"mail":{"repeat":"never","commit":"atStart","failure":"maybe","interruption":"beforeCommit","asserted":"operator","effect":"destructive"}},"names":{},"settings":{"id":"approval.2","place":"approval.2","keys":"approval.2_q7a55ibpafoev72g","questionIds":"approval.2","top":"approval.2","epoch":2,"rules":3,"drain":2000,"undo":5000,"timeout":30000,"concurrency":8,"isShared":false},"approvals":[[0,"Allow mail to run? It may make a change that cannot be undone."]]},"turn":{"of":"","after":["approval.1"]}}]}', 1036394340, 1, NULL);
INSERT INTO public.toolscope_ticks VALUES ('approval', 3, 1798761600234, '{"seq":3,"time":1798761600234,"age":18.583999999973457,"parts":[{"run":"approval.2","events":[{"type":"question","node":0,"attempt":0,"ordinal":-1,"question":{"id":"approval.2/?approval","runId":"approval.2","call":"/","tool":"mail","kind":"approval","prompt":"Allow mail to run? It may make a change that cannot be undone.","schema":{"anyOf":[{"type":"boolean"},{"type":"object","properties":{"approved":{"type":"boolean"},"reason":{"type":"string"},"params":{"$ref":"#/$defs/params_edit"}},"required":["approved"]}],"$defs":{"params_edit":{"type":"object","properties":{},"additionalProperties":false}}},"params":{},"state":"open","askedAt":1798761600234}}],"starts":[]}]}', 1036394340, NULL, NULL);
INSERT INTO public.toolscope_ticks VALUES ('approval', 4, 1798761600235, '{"seq":4,"time":1798761600235,"age":19.010999999998603,"parts":[{"run":"approval.2","events":[{"type":"asks","node":0}],"starts":[]}]}', 1036394340, 1, NULL);
INSERT INTO public.toolscope_ticks VALUES ('question', 0, 1798761600265, '{"seq":0,"time":1798761600264,"age":0.6490000000339933,"parts":[{"run":"question.1","events":[],"starts":[0],"opened":{"plan":{"call":"deposit","params":{"job":"question"}},"contracts":{"deposit":{"repeat":"never","commit":"atStart","failure":"maybe","interruption":"beforeCommit","asserted":"operator","effect":"destructive"}},"names":{},"settings":{"id":"question.1","place":"question.1","keys":"question.1_f14str510uhrgl5n","questionIds":"question.1","top":"question.1","epoch":1,"rules":3,"drain":2000,"undo":5000,"timeout":30000,"concurrency":8,"isShared":false},"approvals":[]},"turn":{"of":"","after":[]}}],"marks":[{"op":"start","call":"1f6fcf9e207ea482","hash":""}],"salt":"_f14str510uhrgl5n","seed":"_rdcoapqc7crhshtu","rules":3,"isUnowned":true,"keeper":"program Waiting","format":2}', 918321497, 1, '[{"op":"start","call":"1f6fcf9e207ea482","hash":""}]');
INSERT INTO public.toolscope_ticks VALUES ('question', 1, 1798761600275, '{"seq":1,"time":1798761600270,"age":6.046000000031199,"parts":[{"run":"question.1","events":[{"type":"ended","node":0,"attempt":1,"end":{"end":"success","json":"done"},"acted":"stuck","result":"success","effect":{"ordinal":0,"key":"question.1_f14str510uhrgl5n/#0","order":2,"state":"committed","hasValue":false}}],"starts":[]}],"marks":[{"op":"forget","call":"1f6fcf9e207ea482"}]}', 918321497, 1, '[{"op":"forget","call":"1f6fcf9e207ea482"}]');
INSERT INTO public.toolscope_ticks VALUES ('question', 2, 1798761600281, '{"seq":2,"time":1798761600280,"age":16.510000000009313,"parts":[{"run":"question.2","events":[],"starts":[0],"opened":{"plan":{"call":"room","params":{}},"contracts":{"room":{"asserted":"operator","effect":"none"}},"names":{},"settings":{"id":"question.2","place":"question.2","keys":"question.2_f14str510uhrgl5n","questionIds":"question.2","top":"question.2","epoch":2,"rules":3,"drain":2000,"undo":5000,"timeout":30000,"concurrency":8,"isShared":false},"approvals":[]},"turn":{"of":"","after":["question.1"]}}]}', 918321497, 1, NULL);
INSERT INTO public.toolscope_ticks VALUES ('question', 3, 1798761600288, '{"seq":3,"time":1798761600288,"age":23.668999999994412,"parts":[],"turn":{"of":"question.2@1","after":[],"run":"question.2@1?0"}}', 918321497, 1, NULL);
INSERT INTO public.toolscope_ticks VALUES ('question', 4, 1798761600289, '{"seq":4,"time":1798761600288,"age":24.619000000006054,"parts":[{"run":"question.2","events":[{"type":"question","node":0,"attempt":1,"ordinal":0,"question":{"id":"question.2/?0","runId":"question.2","call":"/","tool":"room","kind":"question","prompt":"Which room?","schema":{"anyOf":[{"type":"number"},{"type":"string","enum":["Infinity","-Infinity","NaN"]}]},"state":"open","askedAt":1798761600288}}],"starts":[]}]}', 918321497, NULL, NULL);
INSERT INTO public.toolscope_ticks VALUES ('question', 5, 1798761600289, '{"seq":5,"time":1798761600289,"age":25.17000000004191,"parts":[{"run":"question.2","events":[{"type":"asks","node":0}],"starts":[]}]}', 918321497, 1, NULL);
INSERT INTO public.toolscope_ticks VALUES ('timeout', 0, 1798761600318, '{"seq":0,"time":1798761600317,"age":0.6160000000381842,"parts":[{"run":"timeout.1","events":[],"starts":[0],"opened":{"plan":{"call":"deposit","params":{"job":"timeout"}},"contracts":{"deposit":{"repeat":"never","commit":"atStart","failure":"maybe","interruption":"beforeCommit","asserted":"operator","effect":"destructive"}},"names":{},"settings":{"id":"timeout.1","place":"timeout.1","keys":"timeout.1_pv49bj05pjvt0isb","questionIds":"timeout.1","top":"timeout.1","epoch":1,"rules":3,"drain":2000,"undo":5000,"timeout":30000,"concurrency":8,"isShared":false},"approvals":[]},"turn":{"of":"","after":[]}}],"marks":[{"op":"start","call":"b0f9a944ab4778d7","hash":""}],"salt":"_pv49bj05pjvt0isb","seed":"_m41d8qhvqqifdkfm","rules":3,"isUnowned":true,"keeper":"program Waiting","format":2}', 674270458, 1, '[{"op":"start","call":"b0f9a944ab4778d7","hash":""}]');
INSERT INTO public.toolscope_ticks VALUES ('timeout', 1, 1798761600320, '{"seq":1,"time":1798761600320,"age":2.992000000027474,"parts":[{"run":"timeout.1","events":[{"type":"ended","node":0,"attempt":1,"end":{"end":"success","json":"done"},"acted":"stuck","result":"success","effect":{"ordinal":0,"key":"timeout.1_pv49bj05pjvt0isb/#0","order":2,"state":"committed","hasValue":false}}],"starts":[]}],"marks":[{"op":"forget","call":"b0f9a944ab4778d7"}]}', 674270458, 1, '[{"op":"forget","call":"b0f9a944ab4778d7"}]');
INSERT INTO public.toolscope_ticks VALUES ('timeout', 2, 1798761600322, '{"seq":2,"time":1798761600322,"age":5.081999999994878,"parts":[{"run":"timeout.2","events":[],"starts":[],"opened":{"plan":{"call":"mail","params":{}},"contracts":{"mail":{"repeat":"never","commit":"atStart","failure":"maybe","interruption":"beforeCommit","asserted":"operator","effect":"destructive"}},"names":{},"settings":{"id":"timeout.2","place":"timeout.2","keys":"timeout.2_pv49bj05pjvt0isb","questionIds":"timeout.2","top":"timeout.2","epoch":2,"rules":3,"drain":2000,"undo":5000,"timeout":30000,"concurrency":8,"isShared":false},"approvals":[[0,"Allow mail to run? It may make a change that cannot be undone."]]},"turn":{"of":"","after":["timeout.1"]}}]}', 674270458, 1, NULL);
INSERT INTO public.toolscope_ticks VALUES ('timeout', 3, 1798761600322, '{"seq":3,"time":1798761600322,"age":5.380000000004657,"parts":[{"run":"timeout.2","events":[{"type":"question","node":0,"attempt":0,"ordinal":-1,"question":{"id":"timeout.2/?approval","runId":"timeout.2","call":"/","tool":"mail","kind":"approval","prompt":"Allow mail to run? It may make a change that cannot be undone.","schema":{"anyOf":[{"type":"boolean"},{"type":"object","properties":{"approved":{"type":"boolean"},"reason":{"type":"string"},"params":{"$ref":"#/$defs/params_edit"}},"required":["approved"]}],"$defs":{"params_edit":{"type":"object","properties":{},"additionalProperties":false}}},"params":{},"state":"open","askedAt":1798761600322}}],"starts":[]}]}', 674270458, NULL, NULL);
INSERT INTO public.toolscope_ticks VALUES ('timeout', 4, 1798761600322, '{"seq":4,"time":1798761600322,"age":5.589000000036322,"parts":[{"run":"timeout.2","events":[{"type":"asks","node":0}],"starts":[]}]}', 674270458, 1, NULL);
INSERT INTO public.toolscope_ticks VALUES ('doubt', 1, 1798761600591, '{"seq":1,"time":1798761600591,"age":2.9210000000311993,"parts":[{"run":"doubt.1","events":[{"type":"ended","node":0,"attempt":1,"end":{"end":"success","json":"done"},"acted":"stuck","result":"success","effect":{"ordinal":0,"key":"doubt.1_2koh76c2l9fbrm37/#0","order":2,"state":"committed","hasValue":false}}],"starts":[]}],"marks":[{"op":"forget","call":"3e46e97a55bedbae"}]}', 1037300762, 1, '[{"op":"forget","call":"3e46e97a55bedbae"}]');
INSERT INTO public.toolscope_ticks VALUES ('timeout', 5, 1798761600323, '{"seq":5,"time":1798761600323,"age":6.448000000033062,"parts":[{"run":"timeout~pause1","events":[],"starts":[0],"opened":{"plan":{"call":"pause","params":{}},"contracts":{"pause":{"asserted":"operator","effect":"none"}},"names":{},"settings":{"id":"timeout~pause","place":"timeout~pause1","keys":"timeout~pause_pv49bj05pjvt0isb","questionIds":"timeout~pause1","top":"timeout~pause1","epoch":2,"rules":3,"drain":2000,"undo":5000,"concurrency":8,"isShared":false,"pause":1800000},"approvals":[]},"turn":{"of":"","after":[]}}]}', 674270458, 1, NULL);
INSERT INTO public.toolscope_ticks VALUES ('timeout', 6, 1798761600331, '{"seq":6,"time":1798761600331,"age":14.294999999983702,"parts":[],"wakeAt":1798763400323,"rest":{"timeoutAt":1798763400323},"format":5}', 674270458, NULL, NULL);
INSERT INTO public.toolscope_ticks VALUES ('read', 0, 1798761600362, '{"seq":0,"time":1798761600361,"age":0.6450000000186265,"parts":[{"run":"read.1","events":[],"starts":[0],"opened":{"plan":{"call":"deposit","params":{"job":"read"}},"contracts":{"deposit":{"repeat":"never","commit":"atStart","failure":"maybe","interruption":"beforeCommit","asserted":"operator","effect":"destructive"}},"names":{},"settings":{"id":"read.1","place":"read.1","keys":"read.1_o4d8qpd50fse6hp9","questionIds":"read.1","top":"read.1","epoch":1,"rules":3,"drain":2000,"undo":5000,"timeout":30000,"concurrency":8,"isShared":false},"approvals":[]},"turn":{"of":"","after":[]}}],"marks":[{"op":"start","call":"125dc829a2da03a7","hash":""}],"salt":"_o4d8qpd50fse6hp9","seed":"_fagm8edjk9n46ipv","rules":3,"isUnowned":true,"keeper":"program Waiting","format":2}', 595180180, 1, '[{"op":"start","call":"125dc829a2da03a7","hash":""}]');
INSERT INTO public.toolscope_ticks VALUES ('read', 1, 1798761600365, '{"seq":1,"time":1798761600365,"age":4.244999999995343,"parts":[{"run":"read.1","events":[{"type":"ended","node":0,"attempt":1,"end":{"end":"success","json":"done"},"acted":"stuck","result":"success","effect":{"ordinal":0,"key":"read.1_o4d8qpd50fse6hp9/#0","order":2,"state":"committed","hasValue":false}}],"starts":[]}],"marks":[{"op":"forget","call":"125dc829a2da03a7"}]}', 595180180, 1, '[{"op":"forget","call":"125dc829a2da03a7"}]');
INSERT INTO public.toolscope_ticks VALUES ('read', 2, 1798761600368, '{"seq":2,"time":1798761600368,"age":7.097000000008848,"parts":[{"run":"read.2","events":[],"starts":[0],"opened":{"plan":{"call":"look","params":{"job":"read"}},"contracts":{"look":{"asserted":"operator","effect":"none"}},"names":{},"settings":{"id":"read.2","place":"read.2","keys":"read.2_o4d8qpd50fse6hp9","questionIds":"read.2","top":"read.2","epoch":2,"rules":3,"drain":2000,"undo":5000,"timeout":30000,"concurrency":8,"isShared":false},"approvals":[]},"turn":{"of":"","after":["read.1"]}}]}', 595180180, 1, NULL);
INSERT INTO public.toolscope_ticks VALUES ('read', 3, 1798761600374, '{"seq":3,"time":1798761600373,"age":12.75099999998929,"parts":[],"format":5}', 595180180, 1, NULL);
INSERT INTO public.toolscope_ticks VALUES ('refused', 0, 1798761600417, '{"seq":0,"time":1798761600416,"age":0.8610000000335276,"parts":[{"run":"refused.1","events":[],"starts":[0],"opened":{"plan":{"call":"deposit","params":{"job":"refused"}},"contracts":{"deposit":{"repeat":"never","commit":"atStart","failure":"maybe","interruption":"beforeCommit","asserted":"operator","effect":"destructive"}},"names":{},"settings":{"id":"refused.1","place":"refused.1","keys":"refused.1_ml3n3v2aqt5rdikh","questionIds":"refused.1","top":"refused.1","epoch":1,"rules":3,"drain":2000,"undo":5000,"timeout":30000,"concurrency":8,"isShared":false},"approvals":[]},"turn":{"of":"","after":[]}}],"marks":[{"op":"start","call":"3a12a343196fdf37","hash":""}],"salt":"_ml3n3v2aqt5rdikh","seed":"_oqkptdjk9u8m32pa","rules":3,"isUnowned":true,"keeper":"program Waiting","format":2}', 433216239, 1, '[{"op":"start","call":"3a12a343196fdf37","hash":""}]');
INSERT INTO public.toolscope_ticks VALUES ('refused', 1, 1798761600420, '{"seq":1,"time":1798761600420,"age":4.238000000012107,"parts":[{"run":"refused.1","events":[{"type":"ended","node":0,"attempt":1,"end":{"end":"success","json":"done"},"acted":"stuck","result":"success","effect":{"ordinal":0,"key":"refused.1_ml3n3v2aqt5rdikh/#0","order":2,"state":"committed","hasValue":false}}],"starts":[]}],"marks":[{"op":"forget","call":"3a12a343196fdf37"}]}', 433216239, 1, '[{"op":"forget","call":"3a12a343196fdf37"}]');
INSERT INTO public.toolscope_ticks VALUES ('refused', 2, 1798761600423, '{"seq":2,"time":1798761600423,"age":7.277000000001863,"parts":[{"run":"refused.2","events":[],"starts":[0],"opened":{"plan":{"call":"ship","params":{"job":"refused"}},"contracts":{"ship":{"repeat":"never","commit":"atStart","failure":"maybe","interruption":"beforeCommit","asserted":"operator","effect":"destructive"}},"names":{},"settings":{"id":"refused.2","place":"refused.2","keys":"refused.2_ml3n3v2aqt5rdikh","questionIds":"refused.2","top":"refused.2","epoch":2,"rules":3,"drain":2000,"undo":5000,"timeout":30000,"concurrency":8,"isShared":false},"approvals":[]},"turn":{"of":"","after":["refused.1"]}}],"marks":[{"op":"start","call":"9e5d3e52dd76f31a","hash":""}]}', 433216239, 1, '[{"op":"start","call":"9e5d3e52dd76f31a","hash":""}]');
INSERT INTO public.toolscope_ticks VALUES ('refused', 3, 1798761600428, '{"seq":3,"time":1798761600428,"age":12.384000000020023,"parts":[{"run":"refused.2","events":[{"type":"notBegun","node":0}],"starts":[]}]}', 433216239, 1, NULL);
INSERT INTO public.toolscope_ticks VALUES ('refused', 4, 1798761600431, '{"seq":4,"time":1798761600431,"age":15.256999999983236,"parts":[],"format":5}', 433216239, 1, NULL);
INSERT INTO public.toolscope_ticks VALUES ('keyed', 0, 1798761600462, '{"seq":0,"time":1798761600461,"age":1.0019999999785796,"parts":[{"run":"keyed.1","events":[],"starts":[0],"opened":{"plan":{"call":"deposit","params":{"job":"keyed"}},"contracts":{"deposit":{"repeat":"never","commit":"atStart","failure":"maybe","interruption":"beforeCommit","asserted":"operator","effect":"destructive"}},"names":{},"settings":{"id":"keyed.1","place":"keyed.1","keys":"keyed.1_2uqqial183mccabe","questionIds":"keyed.1","top":"keyed.1","epoch":1,"rules":3,"drain":2000,"undo":5000,"timeout":30000,"concurrency":8,"isShared":false},"approvals":[]},"turn":{"of":"","after":[]}}],"marks":[{"op":"start","call":"a323baf77efaa885","hash":""}],"salt":"_2uqqial183mccabe","seed":"_m2427meja70kbrgh","rules":3,"isUnowned":true,"keeper":"program Waiting","format":2}', 438916319, 1, '[{"op":"start","call":"a323baf77efaa885","hash":""}]');
INSERT INTO public.toolscope_ticks VALUES ('keyed', 1, 1798761600469, '{"seq":1,"time":1798761600469,"age":8.774999999965075,"parts":[{"run":"keyed.1","events":[{"type":"ended","node":0,"attempt":1,"end":{"end":"success","json":"done"},"acted":"stuck","result":"success","effect":{"ordinal":0,"key":"keyed.1_2uqqial183mccabe/#0","order":2,"state":"committed","hasValue":false}}],"starts":[]}],"marks":[{"op":"forget","call":"a323baf77efaa885"}]}', 438916319, 1, '[{"op":"forget","call":"a323baf77efaa885"}]');
INSERT INTO public.toolscope_ticks VALUES ('keyed', 2, 1798761600472, '{"seq":2,"time":1798761600471,"age":11.301999999966938,"parts":[{"run":"keyed.2","events":[],"starts":[0],"opened":{"plan":{"call":"charge","params":{"job":"keyed"}},"contracts":{"charge":{"repeat":"keyed","commit":"atStart","failure":"maybe","interruption":"beforeCommit","asserted":"operator","effect":"destructive"}},"names":{},"settings":{"id":"keyed.2","place":"keyed.2","keys":"keyed.2_2uqqial183mccabe","questionIds":"keyed.2","top":"keyed.2","epoch":2,"rules":3,"drain":2000,"undo":5000,"timeout":30000,"concurrency":8,"isShared":false},"approvals":[]},"turn":{"of":"","after":["keyed.1"]}}],"marks":[{"op":"start","call":"98cf0a8e41b4326b","hash":""}]}', 438916319, 1, '[{"op":"start","call":"98cf0a8e41b4326b","hash":""}]');
INSERT INTO public.toolscope_ticks VALUES ('keyed', 3, 1798761600477, '{"seq":3,"time":1798761600477,"age":16.556999999971595,"parts":[],"format":5}', 438916319, 1, NULL);
INSERT INTO public.toolscope_ticks VALUES ('scope', 0, 1798761600512, '{"seq":0,"time":1798761600512,"age":1.603000000002794,"parts":[{"run":"scope.1","events":[],"starts":[0],"opened":{"plan":{"call":"deposit","params":{"job":"scope"}},"contracts":{"deposit":{"repeat":"never","commit":"atStart","failure":"maybe","interruption":"beforeCommit","asserted":"operator","effect":"destructive"}},"names":{},"settings":{"id":"scope.1","place":"scope.1","keys":"scope.1_mj1575ecvcmmf65i","questionIds":"scope.1","top":"scope.1","epoch":1,"rules":3,"drain":2000,"undo":5000,"timeout":30000,"concurrency":8,"isShared":false},"approvals":[]},"turn":{"of":"","after":[]}}],"marks":[{"op":"start","call":"2b0e543e6fd268e0","hash":""}],"salt":"_mj1575ecvcmmf65i","seed":"_ee22u5saak50id8e","rules":3,"isUnowned":true,"keeper":"program Waiting","format":2}', 301708296, 1, '[{"op":"start","call":"2b0e543e6fd268e0","hash":""}]');
INSERT INTO public.toolscope_ticks VALUES ('scope', 1, 1798761600515, '{"seq":1,"time":1798761600515,"age":4.782000000006519,"parts":[{"run":"scope.1","events":[{"type":"ended","node":0,"attempt":1,"end":{"end":"success","json":"done"},"acted":"stuck","result":"success","effect":{"ordinal":0,"key":"scope.1_mj1575ecvcmmf65i/#0","order":2,"state":"committed","hasValue":false}}],"starts":[]}],"marks":[{"op":"forget","call":"2b0e543e6fd268e0"}]}', 301708296, 1, '[{"op":"forget","call":"2b0e543e6fd268e0"}]');
INSERT INTO public.toolscope_ticks VALUES ('scope', 2, 1798761600518, '{"seq":2,"time":1798761600517,"age":7.477000000013504,"parts":[{"run":"scope.2","events":[],"starts":[0],"opened":{"plan":{"call":"book","params":{"job":"scope"}},"contracts":{"book":{"repeat":"never","commit":"atStart","failure":"maybe","interruption":"beforeCommit","asserted":"operator","effect":"additive","compensate":"custom"}},"names":{},"settings":{"id":"scope.2","place":"scope.2","keys":"scope.2_mj1575ecvcmmf65i","questionIds":"scope.2","top":"scope.2","epoch":2,"rules":3,"drain":2000,"undo":5000,"timeout":30000,"concurrency":8,"isShared":false,"isAtomic":true,"reach":"same"},"approvals":[]},"turn":{"of":"","after":["scope.1"]}}],"marks":[{"op":"start","call":"9b76a9a47aef919f","hash":"3543e3367676cd355b3d980ed495ad24","change":"344c860277f0b143"}]}', 301708296, 1, '[{"op":"start","call":"9b76a9a47aef919f","hash":"3543e3367676cd355b3d980ed495ad24","change":"344c860277f0b143"}]');
INSERT INTO public.toolscope_ticks VALUES ('scope', 3, 1798761600521, '{"seq":3,"time":1798761600520,"age":10.506999999983236,"parts":[{"run":"scope.2","events":[{"type":"ended","node":0,"attempt":1,"end":{"end":"success","json":"done"},"acted":"undoable","result":"success","effect":{"ordinal":0,"key":"scope.2_mj1575ecvcmmf65i/#0","order":4,"state":"committed","hasValue":false}}],"starts":[]}],"marks":[{"op":"done","call":"9b76a9a47aef919f"}]}', 301708296, 1, '[{"op":"done","call":"9b76a9a47aef919f"}]');
INSERT INTO public.toolscope_ticks VALUES ('scope', 4, 1798761600524, '{"seq":4,"time":1798761600524,"age":13.618000000016764,"parts":[{"run":"scope.3","events":[],"starts":[0],"opened":{"plan":{"call":"look","params":{"job":"scope"}},"contracts":{"look":{"asserted":"operator","effect":"none"}},"names":{},"settings":{"id":"scope.3","place":"scope.3","keys":"scope.3_mj1575ecvcmmf65i","questionIds":"scope.3","top":"scope.3","epoch":3,"rules":3,"drain":2000,"undo":5000,"timeout":30000,"concurrency":8,"isShared":false,"isAtomic":true},"approvals":[]},"turn":{"of":"","after":["scope.2"]}}]}', 301708296, 1, NULL);
INSERT INTO public.toolscope_ticks VALUES ('scope', 5, 1798761600527, '{"seq":5,"time":1798761600527,"age":17.43700000003446,"parts":[],"format":5}', 301708296, 1, NULL);
INSERT INTO public.toolscope_ticks VALUES ('undo', 0, 1798761600550, '{"seq":0,"time":1798761600549,"age":0.7779999999911524,"parts":[{"run":"undo.1","events":[],"starts":[0],"opened":{"plan":{"call":"deposit","params":{"job":"undo"}},"contracts":{"deposit":{"repeat":"never","commit":"atStart","failure":"maybe","interruption":"beforeCommit","asserted":"operator","effect":"destructive"}},"names":{},"settings":{"id":"undo.1","place":"undo.1","keys":"undo.1_vb7utp43oc5j8l9d","questionIds":"undo.1","top":"undo.1","epoch":1,"rules":3,"drain":2000,"undo":5000,"timeout":30000,"concurrency":8,"isShared":false},"approvals":[]},"turn":{"of":"","after":[]}}],"marks":[{"op":"start","call":"80cc3abbd5a3b440","hash":""}],"salt":"_vb7utp43oc5j8l9d","seed":"_6hgbdbu3kl7s145a","rules":3,"isUnowned":true,"keeper":"program Waiting","format":2}', 1071956589, 1, '[{"op":"start","call":"80cc3abbd5a3b440","hash":""}]');
INSERT INTO public.toolscope_ticks VALUES ('undo', 1, 1798761600553, '{"seq":1,"time":1798761600553,"age":3.886999999987893,"parts":[{"run":"undo.1","events":[{"type":"ended","node":0,"attempt":1,"end":{"end":"success","json":"done"},"acted":"stuck","result":"success","effect":{"ordinal":0,"key":"undo.1_vb7utp43oc5j8l9d/#0","order":2,"state":"committed","hasValue":false}}],"starts":[]}],"marks":[{"op":"forget","call":"80cc3abbd5a3b440"}]}', 1071956589, 1, '[{"op":"forget","call":"80cc3abbd5a3b440"}]');
INSERT INTO public.toolscope_ticks VALUES ('undo', 2, 1798761600557, '{"seq":2,"time":1798761600556,"age":7.4280000000144355,"parts":[{"run":"undo.2","events":[],"starts":[0],"opened":{"plan":{"call":"book","params":{"job":"undo"}},"contracts":{"book":{"repeat":"never","commit":"atStart","failure":"maybe","interruption":"beforeCommit","asserted":"operator","effect":"additive","compensate":"custom"}},"names":{},"settings":{"id":"undo.2","place":"undo.2","keys":"undo.2_vb7utp43oc5j8l9d","questionIds":"undo.2","top":"undo.2","epoch":2,"rules":3,"drain":2000,"undo":5000,"timeout":30000,"concurrency":8,"isShared":false,"isAtomic":true,"reach":"same"},"approvals":[]},"turn":{"of":"","after":["undo.1"]}}],"marks":[{"op":"start","call":"f5df32dbd17355bc","hash":"4a90d7b5f0dd03286d5aff2e3afcaf7a","change":"a02829a9c1b5636a"}]}', 1071956589, 1, '[{"op":"start","call":"f5df32dbd17355bc","hash":"4a90d7b5f0dd03286d5aff2e3afcaf7a","change":"a02829a9c1b5636a"}]');
INSERT INTO public.toolscope_ticks VALUES ('undo', 3, 1798761600559, '{"seq":3,"time":1798761600559,"age":10.048999999999069,"parts":[{"run":"undo.2","events":[{"type":"ended","node":0,"attempt":1,"end":{"end":"success","json":"done"},"acted":"undoable","result":"success","effect":{"ordinal":0,"key":"undo.2_vb7utp43oc5j8l9d/#0","order":4,"state":"committed","hasValue":false}}],"starts":[]}],"marks":[{"op":"done","call":"f5df32dbd17355bc"}]}', 1071956589, 1, '[{"op":"done","call":"f5df32dbd17355bc"}]');
INSERT INTO public.toolscope_ticks VALUES ('undo', 4, 1798761600562, '{"seq":4,"time":1798761600562,"age":12.98399999999674,"parts":[{"run":"undo.2","events":[{"type":"discarded","scope":"undo.2~atomic1","depth":1,"reason":"it failed: declined","undo":5000}],"starts":[]}]}', 1071956589, 1, NULL);
INSERT INTO public.toolscope_ticks VALUES ('undo', 5, 1798761600564, '{"seq":5,"time":1798761600563,"age":14.678000000014435,"parts":[{"run":"undo.2","events":[{"type":"compensating","node":0,"order":4}],"starts":[]}],"marks":[{"op":"undo","change":"a02829a9c1b5636a"}]}', 1071956589, NULL, '[{"op":"undo","change":"a02829a9c1b5636a"}]');
INSERT INTO public.toolscope_ticks VALUES ('undo', 6, 1798761600565, '{"seq":6,"time":1798761600565,"age":15.921999999962281,"parts":[],"format":5}', 1071956589, 1, NULL);
INSERT INTO public.toolscope_ticks VALUES ('doubt', 0, 1798761600589, '{"seq":0,"time":1798761600589,"age":0.6379999999771826,"parts":[{"run":"doubt.1","events":[],"starts":[0],"opened":{"plan":{"call":"deposit","params":{"job":"doubt"}},"contracts":{"deposit":{"repeat":"never","commit":"atStart","failure":"maybe","interruption":"beforeCommit","asserted":"operator","effect":"destructive"}},"names":{},"settings":{"id":"doubt.1","place":"doubt.1","keys":"doubt.1_2koh76c2l9fbrm37","questionIds":"doubt.1","top":"doubt.1","epoch":1,"rules":3,"drain":2000,"undo":5000,"timeout":30000,"concurrency":8,"isShared":false},"approvals":[]},"turn":{"of":"","after":[]}}],"marks":[{"op":"start","call":"3e46e97a55bedbae","hash":""}],"salt":"_2koh76c2l9fbrm37","seed":"_i9ah0k2rm3huff6k","rules":3,"isUnowned":true,"keeper":"program Waiting","format":2}', 1037300762, 1, '[{"op":"start","call":"3e46e97a55bedbae","hash":""}]');
INSERT INTO public.toolscope_ticks VALUES ('doubt', 2, 1798761600593, '{"seq":2,"time":1798761600593,"age":5.077999999979511,"parts":[{"run":"doubt.2","events":[],"starts":[0],"opened":{"plan":{"call":"wire","params":{"job":"doubt"}},"contracts":{"wire":{"repeat":"never","commit":"atStart","failure":"maybe","interruption":"beforeCommit","asserted":"operator","effect":"destructive"}},"names":{},"settings":{"id":"doubt.2","place":"doubt.2","keys":"doubt.2_2koh76c2l9fbrm37","questionIds":"doubt.2","top":"doubt.2","epoch":2,"rules":3,"drain":2000,"undo":5000,"timeout":30000,"concurrency":8,"isShared":false},"approvals":[]},"turn":{"of":"","after":["doubt.1"]}}],"marks":[{"op":"start","call":"3d692e16f6777b5c","hash":""}]}', 1037300762, 1, '[{"op":"start","call":"3d692e16f6777b5c","hash":""}]');
INSERT INTO public.toolscope_ticks VALUES ('doubt', 3, 1798761600598, '{"seq":3,"time":1798761600597,"age":9.595000000030268,"parts":[],"format":5}', 1037300762, 1, NULL);
INSERT INTO public.toolscope_ticks VALUES ('defect', 0, 1798761600612, '{"seq":0,"time":1798761600612,"age":0.5489999999990687,"parts":[{"run":"defect.1","events":[],"starts":[0],"opened":{"plan":{"call":"deposit","params":{"job":"defect"}},"contracts":{"deposit":{"repeat":"never","commit":"atStart","failure":"maybe","interruption":"beforeCommit","asserted":"operator","effect":"destructive"}},"names":{},"settings":{"id":"defect.1","place":"defect.1","keys":"defect.1_b36ste4se46nehm5","questionIds":"defect.1","top":"defect.1","epoch":1,"rules":3,"drain":2000,"undo":5000,"timeout":30000,"concurrency":8,"isShared":false},"approvals":[]},"turn":{"of":"","after":[]}}],"marks":[{"op":"start","call":"6add5d3976ccbcd7","hash":""}],"salt":"_b36ste4se46nehm5","seed":"_aiodmhl6v63clctv","rules":3,"isUnowned":true,"keeper":"program Waiting","format":2}', 923534040, 1, '[{"op":"start","call":"6add5d3976ccbcd7","hash":""}]');
INSERT INTO public.toolscope_ticks VALUES ('defect', 1, 1798761600614, '{"seq":1,"time":1798761600614,"age":2.4130000000004657,"parts":[{"run":"defect.1","events":[{"type":"ended","node":0,"attempt":1,"end":{"end":"success","json":"done"},"acted":"stuck","result":"success","effect":{"ordinal":0,"key":"defect.1_b36ste4se46nehm5/#0","order":2,"state":"committed","hasValue":false}}],"starts":[]}],"marks":[{"op":"forget","call":"6add5d3976ccbcd7"}]}', 923534040, 1, '[{"op":"forget","call":"6add5d3976ccbcd7"}]');
INSERT INTO public.toolscope_ticks VALUES ('defect', 2, 1798761600615, '{"seq":2,"time":1798761600615,"age":3.8439999999827705,"parts":[],"end":"died"}', 923534040, 1, NULL);
INSERT INTO public.toolscope_ticks VALUES ('sleep', 0, 1798761600632, '{"seq":0,"time":1798761600632,"age":0.5400000000372529,"parts":[{"run":"sleep.1","events":[],"starts":[0],"opened":{"plan":{"call":"deposit","params":{"job":"sleep"}},"contracts":{"deposit":{"repeat":"never","commit":"atStart","failure":"maybe","interruption":"beforeCommit","asserted":"operator","effect":"destructive"}},"names":{},"settings":{"id":"sleep.1","place":"sleep.1","keys":"sleep.1_jm37ksr4o04p1uj9","questionIds":"sleep.1","top":"sleep.1","epoch":1,"rules":3,"drain":2000,"undo":5000,"timeout":30000,"concurrency":8,"isShared":false},"approvals":[]},"turn":{"of":"","after":[]}}],"marks":[{"op":"start","call":"6e9542ab564e87f1","hash":""}],"salt":"_jm37ksr4o04p1uj9","seed":"_iscermbjl336qft1","rules":3,"isUnowned":true,"keeper":"program Waiting","format":2}', 86941974, 1, '[{"op":"start","call":"6e9542ab564e87f1","hash":""}]');
INSERT INTO public.toolscope_ticks VALUES ('sleep', 1, 1798761600634, '{"seq":1,"time":1798761600634,"age":2.992000000027474,"parts":[{"run":"sleep.1","events":[{"type":"ended","node":0,"attempt":1,"end":{"end":"success","json":"done"},"acted":"stuck","result":"success","effect":{"ordinal":0,"key":"sleep.1_jm37ksr4o04p1uj9/#0","order":2,"state":"committed","hasValue":false}}],"starts":[]}],"marks":[{"op":"forget","call":"6e9542ab564e87f1"}]}', 86941974, 1, '[{"op":"forget","call":"6e9542ab564e87f1"}]');
INSERT INTO public.toolscope_ticks VALUES ('sleep', 2, 1798761600636, '{"seq":2,"time":1798761600636,"age":5.099000000045635,"parts":[{"run":"sleep~pause1","events":[],"starts":[0],"opened":{"plan":{"call":"pause","params":{}},"contracts":{"pause":{"asserted":"operator","effect":"none"}},"names":{},"settings":{"id":"sleep~pause","place":"sleep~pause1","keys":"sleep~pause_jm37ksr4o04p1uj9","questionIds":"sleep~pause1","top":"sleep~pause1","epoch":1,"rules":3,"drain":2000,"undo":5000,"concurrency":8,"isShared":false,"pause":1800000},"approvals":[]},"turn":{"of":"","after":["sleep.1"]}}]}', 86941974, 1, NULL);
INSERT INTO public.toolscope_ticks VALUES ('sleep', 3, 1798761601637, '{"seq":3,"time":1798761601637,"age":1005.9040000000386,"parts":[],"wakeAt":1798763400636}', 86941974, NULL, NULL);
INSERT INTO public.toolscope_work_migrations VALUES (1, '2027-01-09 22:47:47.045512+00', 'work');
INSERT INTO public.toolscope_writes VALUES ('refused', '9e5d3e52dd76f31a', '', NULL, 'running', 2, 1798761600423, 1799534880);
INSERT INTO public.toolscope_writes VALUES ('keyed', '98cf0a8e41b4326b', '', NULL, 'running', 2, 1798761600472, 1799534880);
INSERT INTO public.toolscope_writes VALUES ('scope', '9b76a9a47aef919f', '3543e3367676cd355b3d980ed495ad24', '344c860277f0b143', 'done', 3, 1798761600521, 1799534880);
INSERT INTO public.toolscope_writes VALUES ('undo', 'f5df32dbd17355bc', '4a90d7b5f0dd03286d5aff2e3afcaf7a', 'a02829a9c1b5636a', 'troubled', 5, 1798761600559, 1799534880);
INSERT INTO public.toolscope_writes VALUES ('doubt', '3d692e16f6777b5c', '', NULL, 'running', 2, 1798761600593, 1799534880);
INSERT INTO public.toolscope_writes_migrations VALUES (1, '2027-01-09 22:47:47.024575+00', 'writes');
SELECT pg_catalog.setval('public.toolscope_cluster_messages_rowid_seq', 22, true);
SELECT pg_catalog.setval('public.toolscope_cluster_replies_rowid_seq', 22, true);
SELECT pg_catalog.setval('public.toolscope_cluster_runners_machine_id_seq', 2, true);
SELECT pg_catalog.setval('public.toolscope_jobs_position_seq', 19, true);
ALTER TABLE ONLY public.toolscope_cluster_locks
    ADD CONSTRAINT toolscope_cluster_locks_pkey PRIMARY KEY (shard_id);
ALTER TABLE ONLY public.toolscope_cluster_messages
    ADD CONSTRAINT toolscope_cluster_messages_message_id_key UNIQUE (message_id);
ALTER TABLE ONLY public.toolscope_cluster_messages
    ADD CONSTRAINT toolscope_cluster_messages_pkey PRIMARY KEY (id);
ALTER TABLE ONLY public.toolscope_cluster_migrations
    ADD CONSTRAINT toolscope_cluster_migrations_pkey PRIMARY KEY (migration_id);
ALTER TABLE ONLY public.toolscope_cluster_replies
    ADD CONSTRAINT toolscope_cluster_replies_pkey PRIMARY KEY (id);
ALTER TABLE ONLY public.toolscope_cluster_replies
    ADD CONSTRAINT toolscope_cluster_replies_request_id_kind_key UNIQUE (request_id, kind);
ALTER TABLE ONLY public.toolscope_cluster_replies
    ADD CONSTRAINT toolscope_cluster_replies_request_id_sequence_key UNIQUE (request_id, sequence);
ALTER TABLE ONLY public.toolscope_cluster_runner_migrations
    ADD CONSTRAINT toolscope_cluster_runner_migrations_pkey PRIMARY KEY (migration_id);
ALTER TABLE ONLY public.toolscope_cluster_runners
    ADD CONSTRAINT toolscope_cluster_runners_address_key UNIQUE (address);
ALTER TABLE ONLY public.toolscope_cluster_runners
    ADD CONSTRAINT toolscope_cluster_runners_pkey PRIMARY KEY (machine_id);
ALTER TABLE ONLY public.toolscope_inbox_migrations
    ADD CONSTRAINT toolscope_inbox_migrations_pkey PRIMARY KEY (migration_id);
ALTER TABLE ONLY public.toolscope_inbox
    ADD CONSTRAINT toolscope_inbox_pkey PRIMARY KEY (session, id);
ALTER TABLE ONLY public.toolscope_inbox_sessions
    ADD CONSTRAINT toolscope_inbox_sessions_pkey PRIMARY KEY (session);
ALTER TABLE ONLY public.toolscope_jobs_migrations
    ADD CONSTRAINT toolscope_jobs_migrations_pkey PRIMARY KEY (migration_id);
ALTER TABLE ONLY public.toolscope_jobs
    ADD CONSTRAINT toolscope_jobs_pkey PRIMARY KEY (session);
ALTER TABLE ONLY public.toolscope_listing_migrations
    ADD CONSTRAINT toolscope_listing_migrations_pkey PRIMARY KEY (migration_id);
ALTER TABLE ONLY public.toolscope_mail
    ADD CONSTRAINT toolscope_mail_pkey PRIMARY KEY (session, question, asked);
ALTER TABLE ONLY public.toolscope_marks_migrations
    ADD CONSTRAINT toolscope_marks_migrations_pkey PRIMARY KEY (migration_id);
ALTER TABLE ONLY public.toolscope_migrations
    ADD CONSTRAINT toolscope_migrations_pkey PRIMARY KEY (migration_id);
ALTER TABLE ONLY public.toolscope_secrets
    ADD CONSTRAINT toolscope_secrets_pkey PRIMARY KEY (id);
ALTER TABLE ONLY public.toolscope_sessions
    ADD CONSTRAINT toolscope_sessions_pkey PRIMARY KEY (id);
ALTER TABLE ONLY public.toolscope_ticks
    ADD CONSTRAINT toolscope_ticks_pkey PRIMARY KEY (session, seq);
ALTER TABLE ONLY public.toolscope_work_migrations
    ADD CONSTRAINT toolscope_work_migrations_pkey PRIMARY KEY (migration_id);
ALTER TABLE ONLY public.toolscope_work
    ADD CONSTRAINT toolscope_work_pkey PRIMARY KEY (session, service);
ALTER TABLE ONLY public.toolscope_writes_migrations
    ADD CONSTRAINT toolscope_writes_migrations_pkey PRIMARY KEY (migration_id);
ALTER TABLE ONLY public.toolscope_writes
    ADD CONSTRAINT toolscope_writes_pkey PRIMARY KEY (session, id, hash);
CREATE INDEX toolscope_cluster_messages_address_idx ON public.toolscope_cluster_messages USING btree (entity_type, entity_id, tag);
CREATE INDEX toolscope_cluster_messages_request_id_idx ON public.toolscope_cluster_messages USING btree (request_id);
CREATE INDEX toolscope_cluster_messages_retention_idx ON public.toolscope_cluster_messages USING btree (entity_type, processed, last_reply_id);
CREATE INDEX toolscope_cluster_messages_rowid_idx ON public.toolscope_cluster_messages USING btree (rowid);
CREATE INDEX toolscope_cluster_messages_shard_idx ON public.toolscope_cluster_messages USING btree (shard_id, processed, last_read, deliver_at);
CREATE INDEX toolscope_cluster_replies_request_lookup_idx ON public.toolscope_cluster_replies USING btree (request_id, kind, acked);
CREATE INDEX toolscope_inbox_by_id ON public.toolscope_inbox USING btree (id);
CREATE INDEX toolscope_inbox_by_time ON public.toolscope_inbox USING btree (state, at, id);
CREATE INDEX toolscope_inbox_due ON public.toolscope_inbox USING btree (keeper, due) WHERE (due IS NOT NULL);
CREATE INDEX toolscope_inbox_stale ON public.toolscope_inbox_sessions USING btree (session) WHERE (changed > indexed);
CREATE INDEX toolscope_jobs_by_owner ON public.toolscope_jobs USING btree (program, owner, "position") WHERE (owner <> ''::text);
CREATE INDEX toolscope_jobs_by_program ON public.toolscope_jobs USING btree (program, "position") WHERE (program IS NOT NULL);
CREATE INDEX toolscope_jobs_by_status ON public.toolscope_jobs USING btree (program, status, "position") WHERE (program IS NOT NULL);
CREATE INDEX toolscope_jobs_stale ON public.toolscope_jobs USING btree ("position") WHERE (changed > indexed);
CREATE INDEX toolscope_jobs_unknown_owner ON public.toolscope_jobs USING btree (program, "position") WHERE ((program IS NOT NULL) AND (owner IS NULL));
CREATE INDEX toolscope_mail_holds ON public.toolscope_mail USING btree (question, session) WHERE (question = 'toolscope hold'::text);
CREATE INDEX toolscope_ticks_by_time ON public.toolscope_ticks USING btree ("time");
CREATE INDEX toolscope_writes_by_change ON public.toolscope_writes USING btree (session, change) WHERE (change IS NOT NULL);
CREATE INDEX toolscope_writes_by_state ON public.toolscope_writes USING btree (state, hash, "time");
CREATE TRIGGER toolscope_inbox_deletion AFTER DELETE ON public.toolscope_sessions FOR EACH ROW WHEN (true) EXECUTE FUNCTION public.toolscope_inbox_deletion();
CREATE TRIGGER toolscope_inbox_record AFTER INSERT ON public.toolscope_mail FOR EACH ROW WHEN ((new.session ~~ '%#toolscope-inbox'::text)) EXECUTE FUNCTION public.toolscope_inbox_record();
CREATE TRIGGER toolscope_inbox_refusal AFTER DELETE ON public.toolscope_mail FOR EACH ROW WHEN (((old.question ~~ '%?%'::text) OR (old.question ~~ 'sha256:%'::text))) EXECUTE FUNCTION public.toolscope_inbox_refusal();
CREATE TRIGGER toolscope_inbox_reply AFTER INSERT ON public.toolscope_mail FOR EACH ROW WHEN (((new.question ~~ '%?%'::text) OR (new.question ~~ 'sha256:%'::text))) EXECUTE FUNCTION public.toolscope_inbox_reply();
CREATE TRIGGER toolscope_inbox_tick AFTER INSERT ON public.toolscope_ticks FOR EACH ROW WHEN ((new.quiet IS NULL)) EXECUTE FUNCTION public.toolscope_inbox_tick();
CREATE TRIGGER toolscope_jobs_deletion AFTER DELETE ON public.toolscope_mail FOR EACH ROW WHEN (((old.question = 'request'::text) AND (old.session ~~ '%#toolscope-program'::text))) EXECUTE FUNCTION public.toolscope_jobs_deletion();
CREATE TRIGGER toolscope_jobs_first_run AFTER INSERT ON public.toolscope_sessions FOR EACH ROW WHEN (true) EXECUTE FUNCTION public.toolscope_jobs_first_run();
CREATE TRIGGER toolscope_jobs_first_wait AFTER INSERT ON public.toolscope_inbox_sessions FOR EACH ROW WHEN (true) EXECUTE FUNCTION public.toolscope_jobs_first_wait();
CREATE TRIGGER toolscope_jobs_request AFTER INSERT ON public.toolscope_mail FOR EACH ROW WHEN (((new.question = 'request'::text) AND (new.session ~~ '%#toolscope-program'::text))) EXECUTE FUNCTION public.toolscope_jobs_request();
CREATE TRIGGER toolscope_jobs_result AFTER INSERT ON public.toolscope_mail FOR EACH ROW WHEN (((new.question = 'result'::text) AND (new.session ~~ '%#toolscope-program'::text))) EXECUTE FUNCTION public.toolscope_jobs_result();
CREATE TRIGGER toolscope_jobs_run AFTER UPDATE OF owner, pid ON public.toolscope_sessions FOR EACH ROW WHEN (true) EXECUTE FUNCTION public.toolscope_jobs_run();
CREATE TRIGGER toolscope_jobs_wait AFTER UPDATE OF changed ON public.toolscope_inbox_sessions FOR EACH ROW WHEN (true) EXECUTE FUNCTION public.toolscope_jobs_wait();
CREATE TRIGGER toolscope_work_deletion AFTER DELETE ON public.toolscope_sessions FOR EACH ROW WHEN (true) EXECUTE FUNCTION public.toolscope_work_deletion();
CREATE TRIGGER toolscope_work_format AFTER UPDATE OF owner ON public.toolscope_sessions FOR EACH ROW WHEN (((new.format_owner <> new.owner) AND (new.pid <> 0))) EXECUTE FUNCTION public.toolscope_work_format();
CREATE TRIGGER toolscope_writes_deletion AFTER DELETE ON public.toolscope_sessions FOR EACH ROW WHEN (true) EXECUTE FUNCTION public.toolscope_writes_deletion();
CREATE TRIGGER toolscope_writes_tick AFTER INSERT ON public.toolscope_ticks FOR EACH ROW WHEN ((new.marks IS NOT NULL)) EXECUTE FUNCTION public.toolscope_writes_tick();

CREATE TABLE "toolscope_quotas_migrations" ( migration_id integer PRIMARY KEY NOT NULL, created_at datetime NOT NULL DEFAULT current_timestamp, name VARCHAR(255) NOT NULL );
INSERT INTO toolscope_quotas_migrations VALUES (1, '2027-01-03 07:25:43', 'quotas');
CREATE TABLE toolscope_quotas (id text NOT NULL, unit text NOT NULL, used double precision NOT NULL, reserved double precision NOT NULL, holds text NOT NULL, held_at bigint NOT NULL, PRIMARY KEY (id, unit));
INSERT INTO toolscope_quotas VALUES ('ada', 'usd', 0.5, 0.25, '<0123456789ab>', 1798961143139);

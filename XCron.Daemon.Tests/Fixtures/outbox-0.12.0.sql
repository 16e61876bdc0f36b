-- postgresql
CREATE TABLE xcron_outbox (
  id BIGINT GENERATED ALWAYS AS IDENTITY PRIMARY KEY, name VARCHAR(128) NOT NULL, task TEXT,
  created BIGINT NOT NULL, claim BIGINT, next_try BIGINT NOT NULL DEFAULT 0, error TEXT
);
CREATE INDEX xcron_outbox_by_name ON xcron_outbox (name, id);
-- mariadb
CREATE TABLE xcron_outbox (
  id BIGINT AUTO_INCREMENT PRIMARY KEY, name VARCHAR(128) NOT NULL, task MEDIUMTEXT,
  created BIGINT NOT NULL, claim BIGINT, next_try BIGINT NOT NULL DEFAULT 0, error TEXT
) ENGINE = InnoDB CHARACTER SET utf8mb4 COLLATE utf8mb4_bin;
CREATE INDEX xcron_outbox_by_name ON xcron_outbox (name, id);
-- sqlite
CREATE TABLE xcron_outbox (
  id INTEGER PRIMARY KEY AUTOINCREMENT, name TEXT NOT NULL, task TEXT,
  created BIGINT NOT NULL, claim BIGINT, next_try BIGINT NOT NULL DEFAULT 0, error TEXT
);
CREATE INDEX xcron_outbox_by_name ON xcron_outbox (name, id);
-- rows
INSERT INTO xcron_outbox (name, task, created) VALUES ('old/due', '{"type":2,"format":"+1s","name":"old/due","callback":{"url":"http://shop.example/jobs/a"},"async":{"timeout":7200,"heartbeat":60},"if_past":"run","tags":{"outbox_delay":"+1s"}}', 1799521890315);
INSERT INTO xcron_outbox (name, task, created) VALUES ('old/deleted', '{"type":2,"format":"4083955200","name":"old/deleted","callback":{"url":"http://shop.example/first"},"if_past":"run"}', 1799521890345);
INSERT INTO xcron_outbox (name, task, created) VALUES ('old/deleted', NULL, 1799521890347);
INSERT INTO xcron_outbox (name, task, created) VALUES ('old/replaced', '{"type":2,"format":"4083955200","name":"old/replaced","callback":{"url":"http://shop.example/first"},"if_past":"run"}', 1799521890348);
INSERT INTO xcron_outbox (name, task, created) VALUES ('old/replaced', '{"type":2,"format":"4083955200","name":"old/replaced","callback":{"url":"http://shop.example/second","body":{"id":"42"}},"if_exists":"replace","if_past":"run"}', 1799521890364);

INSERT INTO xcron_outbox (name, created, next_try) VALUES (@p0, #1000, #31000)
SELECT id, name, task, error, created FROM xcron_outbox WHERE name = @p0
SELECT TOP 500 id FROM xcron_outbox o WITH (READPAST, READCOMMITTEDLOCK) WHERE error IS NULL AND (next_try <= #1000 OR next_try > #3601000) AND (task IS NULL OR task NOT LIKE '_"application":%' OR task LIKE @p0) AND NOT EXISTS (SELECT 1 FROM xcron_outbox e WHERE e.name = o.name AND e.id < o.id AND (o.task IS NULL OR e.error IS NULL OR e.error NOT LIKE 'given up: %')) ORDER BY id
SELECT TOP 500 id FROM xcron_outbox o WITH (READPAST, READCOMMITTEDLOCK) WHERE error IS NOT NULL AND (((next_try <= #1000 OR next_try > #3601000) AND error NOT LIKE 'given up: %') OR ((claim IS NULL OR (next_try <= #1000 OR next_try > #3601000)) AND EXISTS (SELECT 1 FROM xcron_outbox l WITH (READPAST, READCOMMITTEDLOCK) WHERE l.name = o.name AND l.id > o.id AND l.task IS NULL))) AND (task IS NULL OR task NOT LIKE '_"application":%' OR task LIKE @p0) AND NOT EXISTS (SELECT 1 FROM xcron_outbox e WHERE e.name = o.name AND e.id < o.id AND (o.task IS NULL OR e.error IS NULL OR e.error NOT LIKE 'given up: %')) ORDER BY id
UPDATE xcron_outbox SET claim = #7, next_try = #31000 WHERE id IN (#1,#2) AND (claim IS NULL OR (next_try <= #1000 OR next_try > #3601000))
SELECT o.id, o.name, o.task, o.error, o.created, CASE WHEN EXISTS (SELECT 1 FROM xcron_outbox l WITH (READPAST, READCOMMITTEDLOCK) WHERE l.name = o.name AND l.id > o.id AND l.task IS NULL) THEN 1 ELSE 0 END, n.task, n.created FROM xcron_outbox o LEFT JOIN xcron_outbox n ON n.id = (SELECT MIN(l.id) FROM xcron_outbox l WITH (READPAST, READCOMMITTEDLOCK) WHERE l.name = o.name AND l.id > o.id) WHERE o.id IN (#1,#2) AND o.claim = #7 ORDER BY o.id
DELETE FROM xcron_outbox WHERE id IN (#1,#2) AND claim = #7
UPDATE xcron_outbox SET next_try = #1000 WHERE id IN (#1,#2) AND claim = #7
UPDATE xcron_outbox SET error = @p0, claim = NULL, next_try = #1000 WHERE id IN (#1) AND claim = #7
SELECT COUNT(*), COUNT(error), MIN(created) FROM xcron_outbox WITH (READPAST, READCOMMITTEDLOCK)
SELECT TOP 1 id, name, error FROM xcron_outbox WITH (READPAST, READCOMMITTEDLOCK) WHERE error IS NOT NULL ORDER BY id
INSERT INTO xcron_outbox (name, task, created) VALUES (@p0, @p1, #1000)

INSERT INTO xcron_outbox (name, created, next_try) VALUES (@p0, 1000, 31000)
SELECT id FROM xcron_outbox WHERE name = @p0 AND task IS NULL
SELECT id FROM xcron_outbox o WHERE CASE WHEN error IS NULL AND (next_try <= 1000 OR next_try > 3601000) AND (task IS NULL OR task NOT LIKE '_"application":%' OR task LIKE @p0) THEN NOT EXISTS (SELECT 1 FROM xcron_outbox e WHERE e.name = o.name AND e.id < o.id AND (o.task IS NULL OR (SELECT error FROM xcron_outbox WHERE id = e.id) IS NULL OR (SELECT error FROM xcron_outbox WHERE id = e.id) NOT LIKE 'given up: %')) END ORDER BY id LIMIT 500
SELECT id FROM xcron_outbox o WHERE CASE WHEN error IS NOT NULL AND (((next_try <= 1000 OR next_try > 3601000) AND error NOT LIKE 'given up: %') OR ((claim IS NULL OR (next_try <= 1000 OR next_try > 3601000)) AND EXISTS (SELECT 1 FROM xcron_outbox l WHERE l.name = o.name AND l.id > o.id AND (SELECT task FROM xcron_outbox WHERE id = l.id) IS NULL))) AND (task IS NULL OR task NOT LIKE '_"application":%' OR task LIKE @p0) THEN NOT EXISTS (SELECT 1 FROM xcron_outbox e WHERE e.name = o.name AND e.id < o.id AND (o.task IS NULL OR (SELECT error FROM xcron_outbox WHERE id = e.id) IS NULL OR (SELECT error FROM xcron_outbox WHERE id = e.id) NOT LIKE 'given up: %')) END ORDER BY id LIMIT 500
UPDATE xcron_outbox FORCE INDEX (PRIMARY) SET claim = 7, next_try = 31000 WHERE id IN (1,2) AND (claim IS NULL OR (next_try <= 1000 OR next_try > 3601000))
SELECT o.id, o.name, o.task, o.error, o.created, CASE WHEN EXISTS (SELECT 1 FROM xcron_outbox l WHERE l.name = o.name AND l.id > o.id AND (SELECT task FROM xcron_outbox WHERE id = l.id) IS NULL) THEN 1 ELSE 0 END, n.task, n.created FROM xcron_outbox o LEFT JOIN xcron_outbox n ON n.id = (SELECT MIN(l.id) FROM xcron_outbox l WHERE l.name = o.name AND l.id > o.id) WHERE o.id IN (1,2) AND o.claim = 7 ORDER BY o.id
DELETE xcron_outbox FROM xcron_outbox FORCE INDEX (PRIMARY) WHERE id IN (1,2) AND claim = 7
UPDATE xcron_outbox FORCE INDEX (PRIMARY) SET next_try = 1000 WHERE id IN (1,2) AND claim = 7
UPDATE xcron_outbox FORCE INDEX (PRIMARY) SET error = @p0, claim = NULL, next_try = 1000 WHERE id IN (1) AND claim = 7
SELECT COUNT(*), COUNT(error), MIN(created) FROM xcron_outbox
SELECT id, name, error FROM xcron_outbox WHERE error IS NOT NULL ORDER BY id LIMIT 1
INSERT INTO xcron_outbox (name, task, created) VALUES (@p0, @p1, 1000)

CREATE TABLE payments (id BIGINT PRIMARY KEY, merchant BIGINT, cents BIGINT, paid_on CHAR(10));
CREATE INDEX payments_of_day ON payments (paid_on);
CREATE TABLE ledger (
  kind VARCHAR(10), period VARCHAR(10), merchant BIGINT, cents BIGINT, run_id VARCHAR(64),
  PRIMARY KEY (kind, period, merchant)
);
CREATE TABLE reconciled (paid_on CHAR(10) PRIMARY KEY);

CREATE TABLE items (id BIGINT PRIMARY KEY, cents BIGINT, price_time BIGINT NOT NULL DEFAULT 0);

CREATE TABLE orders (id CHAR(36) PRIMARY KEY, status VARCHAR(10) NOT NULL, expires BIGINT NOT NULL);
CREATE TABLE lines (id INTEGER PRIMARY KEY, orderId CHAR(36) NOT NULL, item BIGINT NOT NULL);
CREATE TABLE xcron_outbox (
  id INTEGER PRIMARY KEY AUTOINCREMENT, name TEXT NOT NULL, task TEXT,
  created BIGINT NOT NULL, claim BIGINT, next_try BIGINT NOT NULL DEFAULT 0, error TEXT
);
CREATE INDEX xcron_outbox_by_name ON xcron_outbox (name, id);

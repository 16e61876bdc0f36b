// A real SMTP server on loopback, for the user xcron@example.com. It prints each mail as a line of JSON, and has no
// mailbox for gone@example.com. That of full@example.com is full.
//   node mail-server.mjs PORT starttls|tls|plain CERTIFICATE KEY
import fs from 'node:fs';
import { simpleParser } from 'mailparser';
import { SMTPServer } from 'smtp-server';

const [port, security, certificate, key] = process.argv.slice(2);
const refusal = (responseCode, message) => Object.assign(new Error(message), { responseCode });
const refusals = { gone: refusal(550, 'no such user'), full: refusal(452, 'mailbox full') };

new SMTPServer({
  secure: security === 'tls',
  disabledCommands: security === 'plain' ? ['STARTTLS'] : [],
  authOptional: security === 'plain',
  allowInsecureAuth: true,
  disableReverseLookup: true,
  cert: fs.readFileSync(certificate),
  key: fs.readFileSync(key),
  onAuth({ username, password }, session, done) {
    if (!session.secure) console.log('a password without TLS');
    const isKnown = username === 'xcron@example.com' && password === 'p@ss/word';
    done(isKnown ? null : refusal(535, `${password} is wrong`), { user: username });
  },
  onRcptTo: ({ address }, session, done) => done(refusals[address.split('@')[0]]),
  async onData(stream, session, done) {
    const { subject, text, html, headers, messageId } = await simpleParser(stream);
    const to = session.envelope.rcptTo.map(one => one.address);
    const greeting = session.hostNameAppearsAs;
    console.log(JSON.stringify({ subject, text, html, to, greeting, messageId, headers: [...headers.keys()] }));
    done();
  },
}).on('error', () => {}).listen(Number(port), '127.0.0.1', () => console.log('listening'));

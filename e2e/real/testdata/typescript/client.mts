// Drives a rack with a client that openapi-typescript has generated. Arguments: the address, and a source.
// It writes each answer to answers.ndjson.
import {appendFileSync, readFileSync} from 'node:fs';
import createClient from 'openapi-fetch';
import type {components, paths} from './slipway.js';

type Schemas = components['schemas'];
const [baseUrl, source] = process.argv.slice(2);
const rack = createClient<paths>({baseUrl, headers: {Authorization: `Bearer ${process.env.SLIPWAY_TOKEN}`}});
const app = 'shop';

function keep(response: Response, answer: unknown) {
  const record = {path: new URL(response.url).pathname, type: response.headers.get('content-type'), answer};
  appendFileSync('answers.ndjson', JSON.stringify(record) + '\n');
}

function must<T>(got: {data?: T; error?: Schemas['Failed']; response: Response}): T {
  if (got.error) throw new Error(`${got.response.url}: ${got.error.error.message}`);
  if (!(got.data instanceof ReadableStream)) keep(got.response, got.data);
  return got.data as T;
}

async function* lines<T>(got: Parameters<typeof must<ReadableStream | null>>[0]): AsyncGenerator<T> {
  const reader = must(got)!.pipeThrough(new TextDecoderStream()).getReader();
  try {
    for (let rest = '', part = await reader.read(); !part.done; part = await reader.read()) {
      const whole = (rest + part.value).split('\n');
      rest = whole.pop()!;
      for (const line of whole.map(text => JSON.parse(text))) {
        keep(got.response, line);
        if (line.error) throw new Error(line.error.message);
        yield line.result;
      }
    }
  } finally {
    await reader.cancel();
  }
}

async function succeeds(id: string) {
  let last: Schemas['Deployment'] | undefined;
  const watch = await rack.POST('/v1/WatchDeployment', {body: {app, id}, parseAs: 'stream'});
  for await (const update of lines<Schemas['DeploymentUpdate']>(watch)) last = update.deployment;
  if (last?.status !== 'succeeded') throw new Error(`deployment: ${JSON.stringify(last)}`);
}

// logs follows the log until it has a text in a line that is newer than a moment.
async function logs(text: string, since: string) {
  const session = await rack.POST('/v1/Session', {
    body: {kind: 'logs', app, query: {service: 'web', follow: true, since}}, parseAs: 'stream',
  });
  for await (const frame of lines<Schemas['Frame']>(session)) {
    if (frame.lines?.some(line => line.text === text)) return console.log(`logs: ${text}`);
  }
  throw new Error(`the log lacks ${text}`);
}

must(await rack.POST('/v1/CreateApp', {body: {app}}));
const once = {body: {app, set: {GREETING: 'hello'}}, params: {header: {'Idempotency-Key': 'first'}}};
const [first, repeated] = [must(await rack.POST('/v1/SetEnv', once)), must(await rack.POST('/v1/SetEnv', once))];
if (first.id !== repeated.id) throw new Error('a repeated request has made a second release');

const {digest} = must(await rack.POST('/v1/UploadSource', {
  params: {query: {app}}, body: readFileSync(source), bodySerializer: file => file,
}));
const manifest = readFileSync('slipway.yml', 'utf8');
let build = must(await rack.POST('/v1/CreateBuild', {body: {app, source: digest, manifest, options: {promote: true}}}));
const watch = await rack.POST('/v1/WatchBuild', {body: {app, build: build.id, follow: true}, parseAs: 'stream'});
for await (const frame of lines<Schemas['Frame']>(watch)) frame.lines?.forEach(line => console.log(line.text));
build = must(await rack.POST('/v1/GetBuild', {body: {app, id: build.id}}));
await succeeds(build.deployment!);
await logs('hello', build.created);

let backup = must(await rack.POST('/v1/BackUpApp', {body: {app, name: 'before'}}));
while (backup.status === 'running') {
  await new Promise(done => setTimeout(done, 200));
  backup = must(await rack.POST('/v1/ListAppBackups', {body: {app}}))[0];
}
console.log(`backup: ${backup.status} ${backup.members?.map(part => part.service).sort()}`);

const changed = must(await rack.POST('/v1/SetEnv', {body: {app, set: {GREETING: 'oops'}}}));
await succeeds(must(await rack.POST('/v1/Promote', {body: {app, id: changed.id}})).id);
await logs('oops', changed.created);
const reason = {header: {'Slipway-Reason': 'a typo'}};
const back = must(await rack.POST('/v1/Rollback', {body: {app, id: build.release}, params: reason}));
await succeeds(back.id);
await logs('hello', back.created);

const {error} = await rack.POST('/v1/GetApp', {body: {app: 'shpo'}});
console.log(`error: ${error?.error.status} ${error?.error.code}`);

// What the page says when a step of entering or closing a room fails.

import { after, before, test } from 'node:test';
import { ann, newTab, party, server, start, stop } from '../pair.js';

before(() => start());
after(stop);

/** Makes the page's next requests to a path fail, as if the node had refused them. */
const refuse = (tab, path) =>
  tab.run((path) => {
    const send = window.fetch;
    const refusal = () => new Response('the test refuses this', { status: 400, headers: { 'jam-error': 'invalid' } });
    window.fetch = async (url, options) => (`${url}`.endsWith(path) ? refusal() : send(url, options));
  }, path);

test('“I have an account” says why the login form does not appear', async () => {
  const { room } = server.jam('create', 'Friday');
  const kim = await newTab('phone');
  await kim.load(server.jam('invite', room).link);
  await kim.says('#has-account');
  await refuse(kim, '/web/preview');
  await kim.tap('#has-account');
  await kim.says('#toast', 'The test refuses this');
  await kim.page.close();
});

test('a socket that ends for another reason does not count as a closed room', async () => {
  const room = await party();
  await ann.go(`/j/${room}/settings`);
  await ann.run(async () => {
    const { room } = (await import('/web/app/state/visit.js')).visit;
    const { UNANSWERED } = await import('/web/app/net/failure.js');
    room.send = async () => {
      room.failure = { code: 'logged_out', message: '', outcome: 'refused' };
      room.dispatchEvent(new Event('end'));
      throw UNANSWERED;
    };
  });
  await ann.tap('#close-room');
  await ann.tap('#confirm');
  await ann.says('#toast', 'You have been logged out');
  await ann.waitFor(
    'the same room',
    async (room) => (await import('/web/app/state/visit.js')).visit.code === room,
    room,
  );
  await ann.says('#close-room');
});

test('a room is not offered for closing while its schedule cannot be read', async () => {
  const room = await party();
  await ann.go(`/j/${room}/settings`);
  await refuse(ann, '/Schedule/Show');
  await ann.tap('#close-room');
  await ann.says('#toast', 'The test refuses this');
  await ann.lacks('dialog');
});

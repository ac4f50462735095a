// Adding a machine to the cluster: with a join token, or by manual steps if the cluster has no tokens.

import { createJoinToken } from '../../net/operator.js';
import { nodes } from '../../state/app.js';
import { isLoopback } from '../../state/links.js';
import { quote } from '../../state/server.js';
import { fill, h } from '../../ui/dom.js';
import { duration } from '../../ui/format.js';
import { form, select } from '../../ui/forms.js';
import { dialog } from '../../ui/overlays.js';
import { later } from '../../ui/states.js';
import { caution, snippet } from './parts.js';

const PROGRAMS = {
  'jam host': 'A computer that also plays the music',
  jamd: 'A server without speakers',
  'jamd --edge': 'An edge, which only serves listeners',
};

/** @param {number[]} ids The node ids that are in use. */
export function addMachine(ids) {
  const body = later(async () => {
    const { setup, host } = await nodes.post('/web/installation', {});
    if (setup === 'manual') return manualSteps(ids);

    const exposure = isSecureContext ? '' : ' This connection is not encrypted, so use a network that you trust.';
    return form(
      async ({ program }) => fill(body, await joinSteps(program)),
      h('p', '', 'With three machines, the music goes on when any one of them stops. Edges do not count.'),
      h('label', 'field', 'The new machine is', select(PROGRAMS, host ? 'jam host' : 'jamd', { name: 'program' })),
      caution(`A machine that joins gains full control, including all songs and accounts.${exposure}`),
      h('button', { className: 'primary', id: 'submit' }, 'Create the command'),
    );
  });
  dialog('Add a machine', () => body);
}

/** @param {string} program */
async function joinSteps(program) {
  const { token, lifetime_secs: secs, address, is_https: isHttps } = await createJoinToken(nodes);
  return [
    snippet('Install Jam on the new machine, and run:', `${program} --join ${quote(token)}`),
    h('p', 'quiet', `It works once, within ${duration(secs * 1000)}. The machine must be able to reach ${address}.`),
    isHttps && caution('This cluster uses HTTPS, so it takes jamd with --domain NAME, or with --cert and --key.'),
    isLoopback(`http://${address}`) &&
      caution('Other machines cannot reach that address. Check the first machine’s network and its --listen.'),
  ];
}

/** @param {number[]} ids The node ids that are in use. */
function manualSteps(ids) {
  let id = 1;
  while (ids.includes(id)) id += 1;

  return [
    h('p', '', 'This cluster was set up with --id and --peers, so it has no join tokens.'),
    snippet('As an operator, reserve an id for the new machine’s address:', `jam cluster add ${id}=HOST:PORT`),
    h(
      'p',
      'quiet',
      'Then start jamd there with that --id, all nodes in --peers, an empty data folder, ' +
        'and the cluster’s peer token or a certificate.',
    ),
  ];
}

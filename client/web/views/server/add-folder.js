// Instructions for adding a music folder. The page cannot add one itself, because only the person who starts a node
// chooses which files it may read.

import { nodes } from '../../state/app.js';
import { withFolder } from '../../state/server.js';
import { dialog } from '../../ui/dialogs.js';
import { fill, h } from '../../ui/dom.js';
import { field } from '../../ui/form.js';
import { parts, t } from '../../ui/language.js';
import { later } from '../../ui/states.js';
import { snippet } from './parts.js';

export const addFolder = () => dialog(t('Add a folder'), () => later(build));

async function build() {
  const installation = await nodes.post('/web/installation', {});
  const placeholder = installation.system === 'windows' ? 'D:\\Music' : '/mnt/music';
  const label = t('Its full path on node {{id}} ({{host}})', {
    id: `${installation.node}`,
    host: new URL(nodes.origin).hostname,
  });
  const pathField = field(label, 'folder', { placeholder, autocapitalize: 'off' });

  const steps = h('div', 'contents');
  const draw = () => {
    const path = pathField.querySelector('input')?.value.trim() || placeholder;
    fill(steps, stepsFor(installation, path));
  };
  pathField.oninput = draw;
  draw();

  return [h('p', 'quiet', t('For safety, a folder can be added only on the machine that has it.')), pathField, steps];
}

/**
 * @param {import('../../calls.js').Installation} installation
 * @param {string} path
 */
function stepsFor(installation, path) {
  const { command, setting, flags } = withFolder(installation, path);
  if (command) {
    return [
      snippet(t('Run this there, as the user who started Jam:'), command),
      h('p', 'quiet', t('The music plays on, and Jam remembers the folder.')),
    ];
  }

  const serviceHint = parts(
    'The packaged service reads {{file}}, and restarts with “{{command}}”. It runs as the user {{user}}, and cannot see {{folder}}.',
    { file: '/etc/jam/jamd.toml', command: h('code', '', 'systemctl restart jamd'), user: 'jam', folder: '/home' },
  );
  return [
    snippet(t('Put this in jamd’s settings file, and restart it:'), setting),
    snippet(t('Or, if its command line names the folders:'), flags),
    installation.system === 'linux' && h('p', 'quiet', serviceHint),
  ];
}

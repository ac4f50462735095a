// Reacting to a song. The wall shows the reactions.

import { rpc } from '../../state/app.js';
import { visit } from '../../state/visit.js';
import { explain } from '../../texts.js';
import { button, h, iconButton, write } from '../../ui/dom.js';
import { dialog } from '../../ui/overlays.js';

/** By the kinds of `ReactRequest`. */
export const REACTIONS = new Map([
  ['heart', { emoji: '❤️', label: 'Love it' }],
  ['fire', { emoji: '🔥', label: 'On fire' }],
  ['dance', { emoji: '💃', label: 'Dance' }],
  ['clap', { emoji: '👏', label: 'Applause' }],
  ['laugh', { emoji: '😂', label: 'Laugh' }],
]);

export const reactButton = () => iconButton('smile', 'React', openReactions, { id: 'react' });

function openReactions() {
  const state = h(
    'p',
    { className: 'quiet small centered', role: 'status' },
    'Reactions appear on the wall screen, with your name.',
  );
  let isSending = false;
  /** One at a time: past the rate limit a call waits, and further taps must not pile up. @param {string} kind @param {string} emoji */
  const send = async (kind, emoji) => {
    if (isSending) return;
    isSending = true;
    const told = rpc('Party/React', { room: visit.code, kind }).then(
      ({ shown }) => (shown ? `Sent ${emoji}` : 'The wall is full of reactions. Try again in a moment.'),
      explain,
    );
    write(state, await told);
    isSending = false;
  };
  const buttons = [...REACTIONS].map(([kind, { emoji, label }]) =>
    button(emoji, () => send(kind, emoji), { ariaLabel: label, title: label }),
  );
  dialog('React', () => [h('div', 'reactions', buttons), state]);
}

// Reacting to a song. The wall shows the reactions.

import { rpc } from '../../state/app.js';
import { visit } from '../../state/visit.js';
import { explain } from '../../texts.js';
import { dialog } from '../../ui/dialogs.js';
import { button, h, write } from '../../ui/dom.js';
import { drawing, ring } from '../../ui/icons.js';
import { t } from '../../ui/language.js';

/** Keyed by the kinds of `ReactRequest`. They are drawings, since a TV or a kiosk may have no emoji font. */
const REACTIONS = new Map([
  ['heart', { label: t('Love it'), hue: 345, outline: 'M12 20C-2 11 6 1 12 8c6-7 14 3 0 12z' }],
  [
    'fire',
    {
      label: t('On fire'),
      hue: 18,
      outline: 'M12 2.5c1 4.5 7 6.5 7 12a7 7 0 0 1-14 0q0-3 2.5-5.5q.5 2 2 2.5q-.5-5.5 2.5-9zM12 15c-4 4.5 4 4.5 0 0z',
    },
  ],
  [
    'dance',
    {
      label: t('Dance'),
      hue: 285,
      outline: `${ring(12, 4.5, 2)}M5 4l2 5h9l4 3M12 9l-4 7h8zM10 16l-1 5.5M14 16l4 2-1 3`,
    },
  ],
  [
    'clap',
    {
      label: t('Applause'),
      hue: 165,
      outline:
        'M4 18l2-3 1-5 4-4v11l-4 4zM20 18l-2-3-1-5-4-4v11l4 4zM12 1.5V3M5 3.5l1.5 1.5M19 3.5L17.5 5M2 9h2M20 9h2',
    },
  ],
  [
    'laugh',
    {
      label: t('Laugh'),
      hue: 38,
      outline: `${ring(12, 12, 9.5)}M7.5 13.5a4.5 4.5 0 0 0 9 0zM7 10l1.5-1.5L10 10M14 10l1.5-1.5L17 10`,
    },
  ],
]);

/**
 * Returns null for a kind that only a newer node knows.
 * @param {string} kind
 */
export function reactionBadge(kind) {
  const reaction = REACTIONS.get(kind);
  if (!reaction) return null;
  const badge = h('span', { className: 'reaction', title: reaction.label }, drawing(reaction.outline));
  badge.style.setProperty('--hue', `${reaction.hue}`);
  return badge;
}

export const reactButton = () => button(t('React'), openReactions, { id: 'react', glyph: 'smile', title: t('React') });

function openReactions() {
  const state = h(
    'p',
    { className: 'quiet small centered', role: 'status' },
    t('Reactions appear on the wall screen, with your name.'),
  );

  // Reactions are sent one at a time. A call beyond the rate limit waits, and further taps must not pile up behind it.
  let isSending = false;
  /**
   * @param {string} kind
   * @param {string} label
   */
  const send = async (kind, label) => {
    if (isSending) return;
    isSending = true;
    try {
      const { shown } = await rpc('Party/React', { room: visit.code, kind });
      write(
        state,
        shown
          ? t('Sent “{{reaction}}”', { reaction: label })
          : t('The wall is full of reactions. Try again in a moment.'),
      );
    } catch (failure) {
      write(state, explain(failure));
    }
    isSending = false;
  };

  const buttons = [...REACTIONS].map(([kind, { label }]) =>
    h('button', { type: 'button', ariaLabel: label, onclick: () => send(kind, label) }, reactionBadge(kind)),
  );
  dialog(t('React'), () => [h('div', 'reactions', buttons), state]);
}

// Approving the login of another device, which either scans a QR code or shows a code of its own.

import { randomHex } from '../../net/random.js';
import { go } from '../../state/address.js';
import { nodes, userName } from '../../state/app.js';
import { publicLink } from '../../state/links.js';
import { HOME, poll } from '../../state/logins.js';
import { wallAccess } from '../../state/room-links.js';
import { visit } from '../../state/visit.js';
import { explain } from '../../texts.js';
import { dialog } from '../../ui/dialogs.js';
import { button, fill, h, lines, link } from '../../ui/dom.js';
import { field, form } from '../../ui/form.js';
import { icon } from '../../ui/icons.js';
import { t } from '../../ui/language.js';
import { toast } from '../../ui/overlays.js';
import { linkBox } from '../../ui/share.js';
import { gate, later } from '../../ui/states.js';

/** @import {Applicant} from '../../calls.js' */

const PATH = '/web/session/approval';
const WALL_INVITE = { uses: 1, hours: 1 };
/** The waiting device polls as often as this page does, so it appears within this many polls. */
const POLLS_MAX = 6;

/**
 * Sends one step of an approval. Resolves with the device that is waiting for it, if there is one yet.
 * @param {'open' | 'show' | 'decline'} action
 * @param {string} key
 */
async function sendStep(action, key) {
  const { device } = await nodes.post(PATH, { action, key });
  return device;
}

/**
 * A failure does not matter, because an unconfirmed request expires.
 * @param {string} key
 */
const decline = (key) => sendStep('decline', key).catch(() => null);

/**
 * The view at `/link`, where the user enters the code of another device.
 * @param {import('../../types.js').Context} context
 */
export const linkView = ({ signal }) =>
  gate(
    t('Connect a device'),
    t('Enter the code that your browser, terminal or TV shows.'),
    codeForm(signal, () => go('/account', { replace: true })),
    link('/account', 'button plain', t('Cancel')),
  );

/**
 * The form for the code that another device shows.
 * @param {AbortSignal} signal
 * @param {() => void} done Called once the device is approved.
 * @param {{wallOnly?: boolean}} options
 */
export function codeForm(signal, done, { wallOnly = false } = {}) {
  /** @param {Record<string, string>} values */
  const submit = async ({ code }) => {
    await sendStep('open', code);
    let polls = 0;
    const device = await poll(signal, async () => {
      polls += 1;
      if (polls > POLLS_MAX) throw new Error(t('No device shows this code; check it, and try again.'));
      return sendStep('show', code);
    });
    if (!device || signal.aborted) return;

    if (wallOnly && !device.is_wall)
      throw new Error(t('This code asks for your whole account, not for a wall screen.'));
    if (device.is_wall && !(visit.isJam && visit.may('invite'))) {
      throw new Error(
        t('This is the code of a wall screen; at a party that you host, choose Party, then “Wall screen”.'),
      );
    }
    confirmDevice(code, device, done);
  };

  const input = { className: 'device-code', placeholder: 'XXXX-XXXX', maxLength: 12, autofocus: true };
  return form(
    submit,
    field(t('Code'), 'code', { ...input, autocapitalize: 'characters', spellcheck: false }),
    h('button', { id: 'submit', className: 'primary' }, t('Continue')),
  );
}

/**
 * Shows a QR code with which another device logs in, and asks for confirmation once it has been scanned.
 * @param {() => void} done Called once the device is approved.
 */
export function offerLogin(done) {
  dialog(t('Log in another device'), ({ signal, close }) =>
    later(async (reload) => {
      const key = randomHex(16);
      await sendStep('open', key);
      const url = await publicLink(`/login#${key}`);
      const about = t('Scan this with the other device, then confirm here. It works once, within 2 minutes.');
      const box = h('div', 'contents', await linkBox(url, about));

      /** @param {Applicant | null} device */
      const handleDevice = (device) => {
        if (!device || signal.aborted) {
          decline(key);
          return;
        }
        close();
        confirmDevice(key, device, done);
      };
      /** @param {unknown} failure */
      const showFailure = (failure) =>
        fill(
          box,
          h('p', { role: 'alert' }, explain(failure)),
          button(t('Show a new code'), reload, { className: 'primary' }),
        );

      poll(signal, () => sendStep('show', key)).then(handleDevice, showFailure);
      return box;
    }),
  );
}

/**
 * Asks whether to approve a device. Closing the dialog declines it.
 * @param {string} key
 * @param {Applicant} device
 * @param {() => void} done
 */
function confirmDevice(key, { name, label = name, code, address, is_wall: isWall }, done) {
  const about = isWall
    ? t('It will show “{{room}}” and a guest link. It controls nothing.', { room: visit.state?.name ?? '' })
    : t(
        'It gets full access to your account, {{name}}. Allow it only if it is in front of you and shows this code, never because somebody asks you to.',
        { name: userName() },
      );

  dialog(isWall ? t('Use this screen as a wall?') : t('Log this device in?'), ({ signal, close }) => {
    signal.onabort = () => decline(key);
    const approve = async () => {
      const wall = isWall ? await wallAccess(WALL_INVITE) : undefined;
      await nodes.post(PATH, { action: 'approve', key, name, code, wall }, HOME);
      signal.onabort = null;
      close();
      done();
      toast(
        isWall ? t('{{device}} may show the wall', { device: label }) : t('{{device}} is logged in', { device: label }),
      );
    };

    return form(
      approve,
      h('div', { id: 'applicant' }, icon('screen'), lines(label, address && t('Address {{address}}', { address }))),
      h('p', 'device-code', code),
      h('p', 'quiet', about),
      h(
        'div',
        'actions end',
        button(t('Decline'), close, { id: 'cancel' }),
        h('button', { id: 'confirm', className: 'primary' }, t('Allow')),
      ),
    );
  });
}

// Calling the last song of the evening, and undoing that. Both functions reject if the request fails.

import { rpc } from '../../state/app.js';
import { connectedRoom } from '../../state/commands.js';
import { visit } from '../../state/visit.js';
import { confirm } from '../../ui/dialogs.js';
import { t } from '../../ui/language.js';
import { toast } from '../../ui/overlays.js';

export async function callLastSong() {
  const { code } = connectedRoom();
  const about = visit.current
    ? t('Requests close, the music stops after the current song, and everybody gets a recap. You can undo this.')
    : t('Requests close and everybody gets a recap. You can undo this.');
  const verb = visit.current ? t('Make it the last song') : t('End the evening');
  if (!(await confirm(t('End the evening?'), about, verb))) return;
  await rpc('Party/LastSong', { room: code });
}

export async function openRequests() {
  await rpc('Party/LastSong', { room: connectedRoom().code, cancel: true });
  toast(t('Requests are open'));
}

// The operator's overview: which failures the cluster survives, its machines and their disks, and its backups.

import { nodes, rpc } from '../../state/app.js';
import { lastBackups, size } from '../../state/server.js';
import { explain } from '../../texts.js';
import { button, h, iconButton, lines, section } from '../../ui/dom.js';
import { capital, counted } from '../../ui/format.js';
import { icon } from '../../ui/icons.js';
import { menu } from '../../ui/overlays.js';
import { figures } from '../plays/stats.js';
import { addMachine } from './add-machine.js';
import { backupSection } from './backups.js';
import { health, polled } from './parts.js';
import { removeMachine } from './removals.js';

/** @import {NodeReport} from '../../calls.js' */
/** @typedef {Awaited<ReturnType<typeof load>>} Status */

/** Polls are rare, because a node looks through all its songs for each report. */
const POLL_MS = 5_000;

/** @param {AbortSignal} signal */
export const overview = (signal) => polled(signal, POLL_MS, load, build);

async function load() {
  let problem = '';
  // A node with a separate port for administration refuses some of these calls. Their parts are left out.
  const omit = (/** @type {unknown} */ failure) => {
    problem = explain(failure);
    return undefined;
  };

  const [status, failover, inspected, installation] = await Promise.all([
    rpc('Cluster/Status'),
    rpc('Failover/Show').catch(omit),
    rpc('Cluster/Inspect').catch(omit),
    nodes.post('/web/installation', {}).catch(omit),
  ]);
  return { members: status.nodes, failover, reports: inspected?.reports ?? [], installation, problem };
}

/** @param {Status} status */
function build(status) {
  const { members, reports, installation, problem } = status;
  const versions = new Set([installation, ...reports].flatMap((source) => source?.version ?? []));
  const ids = members.map(({ id }) => id);
  const rows = members.map((node) => machineRow(node, status));

  const backups = lastBackups(reports, installation);
  const isComplete = !problem && reports.filter(({ disk }) => disk).length === members.length;
  const noBackup = isComplete ? 'Never' : 'Unknown';
  const lastBackup = backups[0]
    ? new Date(backups[0].unix * 1000).toLocaleDateString(undefined, { dateStyle: 'medium' })
    : noBackup;

  return [
    faultTolerance(status),
    problem && h('p', 'problem', `Some details are missing. ${problem}`),
    figures({
      'Machines up': `${members.filter(({ alive }) => alive).length} of ${members.length}`,
      Version: [...versions].join(', ') || 'Unknown',
      'Last backup': lastBackup,
    }),
    section(
      'Machines',
      button('Add a machine', () => addMachine(ids), { glyph: 'add', id: 'add-machine' }),
      h('ul', { id: 'nodes' }, rows),
    ),
    backupSection(backups, isComplete, installation),
  ];
}

/**
 * Says whether the music goes on if a machine fails.
 * @param {Status} status
 */
function faultTolerance({ members, failover }) {
  if (!failover) {
    const voters = members.filter(({ role }) => role !== 'learner');
    const up = voters.filter(({ alive }) => alive);
    return h('p', { id: 'survival' }, `Voters that are up: ${up.length} of ${voters.length}.`);
  }
  if (members.length === 1 && failover.has_quorum) return singleMachine();

  const critical = failover.machines.filter((machine) => !machine.survives_loss).map(({ name }) => `“${name}”`);
  const isSafe = failover.has_quorum && critical.length === 0;
  const risk = failover.has_quorum
    ? `The music stops if the machine ${critical.join(' or ')} fails`
    : 'Too few machines are running';
  const title = isSafe ? 'The music goes on if any one machine fails' : risk;

  const awaited = new Set(failover.machines.map((machine) => machine.waits_for).filter(Boolean));
  const about =
    failover.has_quorum && awaited.size > 0
      ? `To survive that, it waits for ${[...awaited].join(', and for ')}.`
      : failover.overview.join(' ');

  return h(
    'div',
    { id: 'survival', className: isSafe ? 'safe' : '' },
    icon(isSafe ? 'check' : 'warning'),
    h('div', '', h('h2', '', title), h('p', 'quiet', about)),
  );
}

/** One machine is the usual setup at home, so this is not styled as a warning. */
function singleMachine() {
  const about = 'The music stops while it is off. With three machines, it goes on if any one fails.';
  return h(
    'div',
    { id: 'survival', className: 'single' },
    icon('server'),
    h('div', '', h('h2', '', 'Jam runs on one machine'), h('p', 'quiet', about)),
  );
}

/**
 * @param {Status['members'][number]} node
 * @param {Status} status
 */
function machineRow({ id, role, address, alive, is_drained, is_edge }, { members, failover, reports, installation }) {
  const machine = failover?.machines.find(({ node }) => node === id);
  const report = reports.find(({ node }) => node === id);
  const title = machine && machine.name !== `node ${id}` ? `${machine.name} (node ${id})` : `Node ${id}`;

  const upState = is_drained ? 'Drained' : 'Up';
  const downState = machine?.is_away ? 'Away' : 'Down';
  const learner = is_edge ? 'Edge' : 'No vote yet';
  const details = [role === 'learner' ? learner : capital(role), address, report && `Jam ${report.version}`];

  const remove = () => removeMachine(id, title, installation?.setup);
  const openMenu = (/** @type {MouseEvent} */ event) =>
    menu(event, title, [{ glyph: 'close', label: 'Remove the machine', run: remove }]);
  const manage = members.length > 1 && iconButton('more', `Manage ${title}`, openMenu, { id: `manage-node-${id}` });
  return h(
    'li',
    '',
    h('div', 'inline', icon('server'), lines(title, ...details), health(alive ? upState : downState, alive), manage),
    report && storage(report),
  );
}

/** @param {NodeReport} report */
function storage({ disk, stall, store_problem, songs_missing }) {
  const problems = [
    !disk && 'Its disk did not answer in time.',
    disk?.is_full && 'Its disk is full, so it takes no more songs.',
    stall && `It cannot save changes: ${stall}`,
    store_problem && `The song store has a problem: ${store_problem}`,
    songs_missing > 0 && `It has yet to copy ${counted(songs_missing, 'file')}.`,
  ].map((text) => text && h('p', 'small problem', text));
  if (!disk) return problems;

  const { songs_bytes: songs, log_bytes: log, free_bytes: free } = disk;
  const usedBytes = (songs ?? 0) + log;
  const used = `${songs === null ? '' : `Songs ${size(songs)} · `}Database ${size(log)}`;
  return [
    h('progress', { value: usedBytes, max: usedBytes + free, ariaLabel: 'Share of the available space that Jam uses' }),
    h('p', 'setting small quiet', h('span', '', used), `${size(free)} free`),
    ...problems,
  ];
}

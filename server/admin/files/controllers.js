// Renders the table of controllers.
import {badge, note, section, styled, table} from './dom.js';
import {NONE, ago, bytes, count, number} from './format.js';
import {isLeaderView} from './status.js';

const DISK_STATES = {
  DISK_STATE_SOUND: 'healthy',
  DISK_STATE_QUARANTINED: 'quarantined',
  DISK_STATE_UNBORN: 'not yet joined',
  DISK_STATE_FORGOTTEN: 'data lost',
  DISK_STATE_CLONED: 'cloned',
  DISK_STATE_NO_ROOM: 'full',
};

function disk(replica, report) {
  const state = DISK_STATES[replica.disk] || NONE;
  const size = number(report.diskSizeBytes);
  const free = number(report.diskFreeBytes);
  return [styled(state !== 'healthy' && state !== NONE && 'bad', state),
          note(size > 0 && `${bytes(free)} free (${Math.floor(100 * free / size)}%)`)];
}

function lastContact(replica, overview) {
  if (isLeaderView(overview)) {
    const age = number(replica.lastHeardAgeMs);
    return age < 0 ? styled('warn', 'none') : ago(age);
  }
  if (replica.nodeId === overview.askedNodeId) {
    return 'this node';
  }
  const probe = (overview.voters || []).find(({nodeId}) => nodeId === replica.nodeId);
  if (!probe) {
    return NONE;
  }
  return probe.problem ? styled('bad', 'unreachable') : 'reachable';
}

export function controllersSection(overview) {
  const {quorum} = overview;
  const hasLeader = isLeaderView(overview);
  const isLeader = (replica) => hasLeader && replica.nodeId === quorum.header.leaderId;
  const report = (replica) => (overview.controllers || []).find(({nodeId}) => nodeId === replica.nodeId) || {};
  const lag = (replica) => (!hasLeader || isLeader(replica) || number(replica.logEndOffset) < 0
      ? NONE : count(Math.max(0, number(quorum.logEndOffset) - number(replica.logEndOffset)), 'record'));
  const isDown = (replica) => (overview.health?.down_voters || []).includes(number(replica.nodeId));
  const withRole = (replicas, role) => (replicas || []).map((replica) => ({...replica, role}));
  return section('controllers', 'Controllers', table([
    ['Node', '', (replica) => number(replica.nodeId)],
    ['Role', '', (replica) => (isLeader(replica) ? 'leader' : [replica.role, isDown(replica) && [' ', badge('bad', 'down')]])],
    ['Lag', 'number', lag],
    ['Last contact', 'number', (replica) => (isLeader(replica) ? NONE : lastContact(replica, overview))],
    ['Disk', '', (replica) => (isDown(replica) ? NONE : disk(replica, report(replica)))],
    ['Version', 'wide', (replica) => report(replica).release || NONE],
    ['Client endpoint', 'name wide', (replica) => replica.clientEndpoint || NONE],
  ], [...withRole(quorum.voters, 'voter'), ...withRole(quorum.observers, 'observer')]));
}

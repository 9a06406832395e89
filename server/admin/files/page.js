// Shows what /api/overview says (protos/kvorum/v1/overview.proto). Whatever comes from there may
// hold anybody's words: it enters the page as text, by textContent, and in no other way.
'use strict';

const POLL_MS = 2000;
const ANSWER_LIMIT_MS = 6000;
const STALE_MS = 10000;
const LAGS_MS = 3000;  // a voter that has not caught up for so long

let last = null;  // the last answer, and when it came

const number = (value) => Number(value || 0);  // JSON has 64 bits as text, and leaves out 0
const count = (n, one, many = one + 's') => `${n.toLocaleString('en')} ${n === 1 ? one : many}`;

function join(items, word) {
  return items.length < 2 ? items.join('') : `${items.slice(0, -1).join(', ')} ${word} ${items.at(-1)}`;
}

function duration(ms) {
  const seconds = Math.round(ms / 1000);
  if (seconds < 100) {
    return `${seconds} s`;
  }
  return seconds < 6000 ? `${Math.round(seconds / 60)} min` : `${Math.round(seconds / 3600)} h`;
}

function bytes(size) {
  const units = ['B', 'KiB', 'MiB', 'GiB', 'TiB'];
  const power = Math.min(units.length - 1, Math.floor(Math.log2(Math.max(1, size)) / 10));
  const amount = size / 1024 ** power;
  return `${amount.toFixed(power > 0 && amount < 10 ? 1 : 0)}\u00a0${units[power]}`;
}

const ago = (ms) => (ms < 1500 ? 'just now' : `${duration(ms)} ago`);

// --- The page's elements. What did not change stays, so that text can be selected. ---

function setText(node, text) {
  if (node.textContent !== text) {
    node.textContent = text;
  }
}

function setChildren(parent, tag, size) {
  while (parent.children.length > size) {
    parent.lastElementChild.remove();
  }
  while (parent.children.length < size) {
    parent.append(document.createElement(tag));
  }
  return [...parent.children];
}

// A cell is a text, or {text, note, style}: the note stands below, the style says how bad it is.
function fillCell(td, cell, style) {
  const {text, note = '', style: own = ''} = typeof cell === 'string' ? {text: cell} : cell;
  td.className = `${style} ${own}`.trim();
  td.textContent = text;
  if (note) {
    const small = document.createElement('small');
    small.textContent = note;
    td.append(small);
  }
}

// Rows of cells. One with a single cell belongs to the row above, and is as wide as the table.
function fillSection(id, answer, rows) {
  const section = document.getElementById(id);
  setText(section.querySelector('.answer'), answer);
  const table = section.querySelector('table');
  table.hidden = rows.length === 0;
  const styles = [...table.querySelectorAll('th')].map((th) => th.className);
  setChildren(table.tBodies[0], 'tr', rows.length).forEach((tr, i) => {
    const known = JSON.stringify(rows[i]);
    if (tr.known !== known) {
      tr.known = known;
      const isNote = rows[i].length === 1;
      tr.className = isNote ? 'note' : '';
      setChildren(tr, 'td', rows[i].length).forEach((td, j) => {
        td.colSpan = isNote ? styles.length : 1;
        fillCell(td, rows[i][j], isNote ? 'name' : styles[j]);
      });
    }
  });
}

// --- Can I write, and how many may fail? In the words of `kvorumctl status`. ---

const REPLACE = (id) => `only if its disk is lost: kvorumctl quorum replace-disk --node-id ${id}`;

function diskTrouble(voter) {
  const id = number(voter.nodeId);
  switch (voter.disk) {
    case 'DISK_STATE_QUARANTINED':
      return `Node ${id} does not count: its disk lost something, which it fetches again → if that lasts, check the disk`;
    case 'DISK_STATE_UNBORN':
      return `Node ${id} does not count yet: the others have not agreed on its disk → start all controllers`;
    case 'DISK_STATE_FORGOTTEN':
      return `Node ${id} does not count: its disk was formatted anew → mount the old one; ${REPLACE(id)}`;
    case 'DISK_STATE_CLONED':
      return `Node ${id} does not count: a second process ran on a copy of its disk → stop that one`;
    default:
      return '';
  }
}

// The age of what was last heard; never is the longest.
const silence = (voter) => (number(voter.lastHeardAgeMs) < 0 ? Infinity : number(voter.lastHeardAgeMs));

function verdictOfLeader(quorum) {
  const voters = quorum.voters || [];
  const leader = number(quorum.header.nodeId);
  const majority = Math.floor(voters.length / 2) + 1;
  const spare = number(quorum.failuresToleratedNow);
  const full = voters.filter((voter) => voter.disk === 'DISK_STATE_NO_ROOM').map((voter) => voter.nodeId);
  const advice = voters.map(diskTrouble).filter((text) => text);
  const silent = voters.length - majority - spare - advice.length;
  voters.filter((voter) => voter.nodeId !== quorum.header.nodeId && !diskTrouble(voter))
      .sort((a, b) => (silence(a) < silence(b) ? 1 : -1))
      .slice(0, Math.max(0, silent))
      .forEach((voter) => {
        const since = silence(voter) === Infinity ? `since node ${leader} leads` : `for ${duration(silence(voter))}`;
        advice.push(`Node ${voter.nodeId} has been silent ${since} → start it; ${REPLACE(voter.nodeId)}`);
      });
  if (full.length > 0) {
    advice.unshift(`No room on the disk${full.length === 1 ? '' : 's'} of node ${join(full, 'and')} → delete there what is not Kvorum's, or enlarge ${full.length === 1 ? 'it' : 'them'}`);
  }
  const mayFail = `${count(Math.max(0, spare), 'more controller')} may fail`;
  if (spare < 0 || !quorum.activeController) {
    return {style: 'bad', text: 'Writes wait: the leader does not hear enough controllers', advice};
  }
  if (voters.length - full.length < majority) {
    return {style: 'bad', text: `Only deletions work; ${mayFail}`, advice};
  }
  const isUsual = spare >= voters.length - majority && full.length === 0;
  return {style: isUsual ? 'good' : 'warn', text: `Writes work; ${mayFail}`, advice};
}

function verdictWithoutLeader(overview) {
  const {quorum} = overview;
  const voters = quorum.voters || [];
  const others = overview.voters || [];
  const missing = others.filter((voter) => voter.problem);
  const isVoter = voters.some((voter) => voter.nodeId === overview.askedNodeId);
  const able = others.length - missing.length + (isVoter && !quorum.quarantined ? 1 : 0);
  const needed = Math.floor(voters.length / 2) + 1;
  const advice = missing.map((voter) => `${voter.problem[0].toUpperCase()}${voter.problem.slice(1)} → start it`);
  if (able >= needed) {
    return {
      style: 'bad',
      text: `Writes wait: ${able} of ${count(voters.length, 'controller')} are there, and none leads yet`,
      advice: [...advice, 'A new leader takes a few seconds. If it stays so, see the logs of the controllers'],
    };
  }
  return {
    style: 'bad',
    text: `Writes stopped: ${able} of ${count(voters.length, 'controller')} ${able === 1 ? 'is' : 'are'} there, ${needed} are needed`,
    advice,
  };
}

function verdictOf(overview) {
  if (overview.waiting) {
    return {style: 'warn', text: 'This controller takes no part in a cluster yet', advice: [overview.waiting]};
  }
  if (!overview.quorum) {
    return {style: 'bad', text: 'This controller is too busy to answer', advice: ['If it stays so, see its log']};
  }
  return leads(overview) ? verdictOfLeader(overview.quorum) : verdictWithoutLeader(overview);
}

const leads = ({quorum}) => Boolean(quorum) && quorum.header.leaderId === quorum.header.nodeId;

function viewOf(overview) {
  const asked = number(overview.askedNodeId);
  if (overview.waiting) {
    return `Node ${asked} answers for itself alone.`;
  }
  return leads(overview) ? '' : `No leader answers. What follows is what node ${asked} knows by itself, and may be old.`;
}

// --- Who leads, who lags? ---

const DISKS = {
  DISK_STATE_SOUND: 'sound',
  DISK_STATE_QUARANTINED: 'lost something',
  DISK_STATE_UNBORN: 'not agreed on',
  DISK_STATE_FORGOTTEN: 'formatted anew',
  DISK_STATE_CLONED: 'copied',
  DISK_STATE_NO_ROOM: 'no room',
};

function freeText(controller) {
  const size = number(controller.diskSizeBytes);
  const free = number(controller.diskFreeBytes);
  return size === 0 ? '' : `${bytes(free)} free (${Math.floor(100 * free / size)}%)`;
}

function showControllers(overview) {
  const {quorum} = overview;
  const voters = quorum.voters || [];
  const known = leads(overview);
  const leader = number(quorum.header.leaderId);
  const end = number(quorum.logEndOffset);
  const problems = new Map((overview.voters || []).map((voter) => [voter.nodeId, voter.problem || '']));
  const lagging = [];
  const row = (replica, role) => {
    const isLeader = known && replica.nodeId === quorum.header.leaderId;
    const caughtUp = number(replica.lastCaughtUpAgeMs);
    const lags = known && !isLeader && (caughtUp < 0 || caughtUp > LAGS_MS);
    if (lags && role === 'voter') {
      lagging.push(`node ${number(replica.nodeId)}`);
    }
    const behind = number(replica.logEndOffset) < 0 ? '–' : Math.max(0, end - number(replica.logEndOffset)).toLocaleString('en');
    const heard = number(replica.lastHeardAgeMs);
    const disk = DISKS[replica.disk] || '–';
    const own = (overview.controllers || []).find(({nodeId}) => nodeId === replica.nodeId) || {};
    const there = replica.nodeId === overview.askedNodeId ? 'answers' : problems.get(replica.nodeId) === '' ? 'is there' : 'not reached';
    return [
      String(number(replica.nodeId)),
      isLeader ? 'leader' : role,
      known ? {text: isLeader ? '–' : behind, style: lags ? 'warn' : ''} : '–',
      known ? {text: isLeader ? '–' : heard < 0 ? 'never' : ago(heard), style: lags ? 'warn' : ''}
            : {text: there, style: there === 'not reached' ? 'bad' : ''},
      {text: disk, note: freeText(own), style: disk === 'sound' || disk === '–' ? '' : 'bad'},
      own.release || '–',
      replica.clientEndpoint || '–',
    ];
  };
  const rows = [...voters.map((replica) => row(replica, 'voter')),
                ...(quorum.observers || []).map((replica) => row(replica, 'observer'))];
  let answer = known ? `Node ${leader} leads. ` : 'Nobody leads, as far as is known here.';
  if (known && voters.length > 1) {
    answer += lagging.length === 0 ? 'All others keep up.' : `${join(lagging, 'and')} ${lagging.length === 1 ? 'lags' : 'lag'} behind.`.replace(/^n/, 'N');
  }
  fillSection('controllers', answer, rows);
}

// --- Which broker has applied what? ---

const STATES = {
  STATE_ACTIVE: 'serves',
  STATE_FENCED: 'fenced',
  STATE_DRAINED: 'drained',
  STATE_STOPPING: 'stops',
};

function showBrokers(overview) {
  const brokers = overview.brokers || [];
  const total = number(overview.brokerCount);
  const away = number(overview.unavailableBrokerCount);
  const rejecting = brokers.filter((broker) => broker.lastRejection).length;
  const rows = brokers.flatMap((broker) => {
    const replicas = number(broker.replicaCount);
    const inSync = number(broker.inSyncCount);
    const isAway = broker.state === 'STATE_FENCED' || broker.state === 'STATE_STOPPING';
    const row = [
      String(number(broker.brokerId)),
      {text: STATES[broker.state] || '–', style: isAway ? 'bad' : ''},
      'appliedOffset' in broker ? Math.max(0, number(overview.endOffset) - number(broker.appliedOffset)).toLocaleString('en') : '–',
      'lastHeartbeatAgeMs' in broker ? ago(number(broker.lastHeartbeatAgeMs)) : '–',
      {text: replicas === 0 ? '–' : `${inSync} of ${replicas}`, style: inSync < replicas ? 'warn' : ''},
      broker.host || '–',
    ];
    return broker.lastRejection ? [row, [{text: `cannot apply: ${broker.lastRejection}`, style: 'bad'}]] : [row];
  });
  const faults = [];
  if (away > 0) {
    faults.push(`${away} of ${count(total, 'broker')} ${away === 1 ? 'does' : 'do'} not serve.`);
  }
  if (rejecting > 0) {
    faults.push(`${count(rejecting, 'broker')} cannot apply a change.`);
  }
  let answer = total === 0 ? 'None is registered.' : faults.join(' ') || `${total === 1 ? 'The only one serves' : `All ${total} serve`}.`;
  if (brokers.length < total) {
    answer += ` ${brokers.length} are shown, those in need first.`;
  }
  fillSection('brokers', answer, rows);
}

// --- Where do partitions lack replicas? ---

function showPartitions(overview) {
  const total = number(overview.partitionCount);
  const leaderless = number(overview.leaderlessPartitionCount);
  const lacking = number(overview.underReplicatedPartitionCount);
  const under = number(overview.underMinIsrPartitionCount);
  const partitions = overview.partitions || [];
  const rows = partitions.map((partition) => [
    `${partition.topic} ${number(partition.partitionIndex)}`,
    number(partition.leader) < 0 ? {text: 'none', style: 'bad'} : `broker ${number(partition.leader)}`,
    (partition.missing || []).length === 0 ? '–' : `broker ${join(partition.missing.map(String), 'and')}`,
  ]);
  const faults = [];
  if (leaderless > 0) {
    faults.push(`${leaderless.toLocaleString('en')} of ${count(total, 'partition')} ${leaderless === 1 ? 'has' : 'have'} no leader: nobody can read or write there.`);
  }
  if (lacking > 0) {
    faults.push(`${lacking.toLocaleString('en')} of ${count(total, 'partition')} ${lacking === 1 ? 'lacks' : 'lack'} replicas that are in sync.`);
  }
  if (under > 0) {
    faults.push(`${under.toLocaleString('en')} ${under === 1 ? 'has' : 'have'} fewer than min.insync.replicas.`);
  }
  let answer = total === 0 ? 'There are none.' : faults.join(' ') || `${total === 1 ? 'The only one has' : `All ${total.toLocaleString('en')} have`} a leader and all replicas.`;
  if (rows.length > 0 && rows.length < Math.max(leaderless, lacking)) {
    answer += ` The first ${rows.length} are shown.`;
  }
  fillSection('partitions', answer, rows);
}

// --- What changed, and who did it? ---

const EFFECTS = {EFFECT_MADE: 'made', EFFECT_REMOVED: 'removed', EFFECT_SET: 'set'};
const word = (name, prefix) => (name || '').replace(prefix, '').toLowerCase().replaceAll('_', ' ');

// Of so many partitions of a topic in a row, `change` is the first.
function thingText(change, times) {
  const kind = word(change.kind, 'THING_KIND_');
  const name = change.name || '';
  switch (kind) {
    case 'partition':
      return times === 1 ? `partition ${number(change.partitionIndex)} of ${name}` : `${times} partitions of ${name}`;
    case 'entry':
      return `entry ${name}${change.namespace ? ` of namespace ${change.namespace}` : ''}`;
    case 'config':
      return `config ${change.setting || ''} of ${word(change.resourceType, 'CONFIG_RESOURCE_TYPE_')} ${name || '(default)'}`;
    case 'quota':
      return `quota ${change.setting || ''}`;
    case 'credential':
      return `credential of ${name}`;
    default:
      return `${kind} ${name}`;
  }
}

function changeText(change, times) {
  const effect = EFFECTS[change.effect] || 'changed';
  if (change.kind === 'THING_KIND_LEADER') {
    return `node ${change.name} became the leader`;
  }
  if (change.kind === 'THING_KIND_BROKER' && effect !== 'removed') {
    return `broker ${change.name} ${effect === 'made' ? 'registered' : `is ${change.state || 'changed'}`}`;
  }
  return `${effect} ${thingText(change, times)}`;
}

function changesText(commit) {
  const runs = [];
  for (const change of commit.changes || []) {
    const run = runs.at(-1);
    if (run && change.kind === 'THING_KIND_PARTITION' && change.kind === run.first.kind &&
        change.effect === run.first.effect && change.name === run.first.name) {
      run.times += 1;
    } else {
      runs.push({first: change, times: 1});
    }
  }
  const shown = runs.slice(0, 3);
  const more = number(commit.changeCount) - shown.reduce((sum, run) => sum + run.times, 0);
  return shown.map((run) => changeText(run.first, run.times)).join(', ') + (more > 0 ? ` and ${count(more, 'more change')}` : '');
}

function showChanges(overview) {
  const commits = overview.commits || [];
  const rows = commits.map((commit) => [
    {text: new Date(number(commit.appendTimeMs)).toLocaleTimeString('en-GB'), style: 'time'},
    {text: changesText(commit), note: commit.reason && `“${commit.reason}”`},
    {text: commit.principal || (commit.address ? 'somebody' : '–'), note: commit.address && `from ${commit.address}`},
  ]);
  let answer = 'Nothing changed.';
  if (commits.length > 0) {
    const age = number(overview.timeMs) - number(commits[0].appendTimeMs);
    answer = `${overview.hasMoreCommits ? `More than ${commits.length}` : commits.length} ${commits.length === 1 ? 'change' : 'changes'}, the last one ${ago(age)}.`;
  }
  // Where callers have no certificates nobody is known.
  const isAnonymous = commits.every((commit) => !commit.principal && !commit.address);
  document.getElementById('changes').classList.toggle('anonymous', isAnonymous);
  if (isAnonymous && commits.length > 0) {
    answer += ' Who made them is kept only with TLS.';
  }
  fillSection('changes', answer, rows);
}

// --- Asking, and how old the answer is. ---

function showVerdict({style, text, advice}, view) {
  const section = document.getElementById('verdict');
  section.className = style;
  setText(section.querySelector('h1'), text);
  setChildren(section.querySelector('ul'), 'li', advice.length).forEach((li, i) => setText(li, advice[i]));
  setText(document.getElementById('view'), view);
}

function show(overview) {
  const verdict = verdictOf(overview);
  const cluster = overview.quorum ? overview.quorum.header.clusterId : '';
  setText(document.getElementById('cluster'), cluster ? `Kvorum cluster ${cluster}` : 'Kvorum');
  document.title = `${verdict.text} – ${cluster || 'Kvorum'}`;
  showVerdict(verdict, viewOf(overview));
  for (const section of document.querySelectorAll('main > section:not(#verdict)')) {
    section.hidden = !overview.quorum;
  }
  if (overview.quorum) {
    showControllers(overview);
    showBrokers(overview);
    showPartitions(overview);
    showChanges(overview);
  }
}

function showAge() {
  const age = last === null ? performance.now() : performance.now() - last.at + number(last.overview.ageMs);
  const isStale = age > STALE_MS;
  document.body.classList.toggle('stale', isStale);
  setText(document.getElementById('age'), last === null ? '' : age < 4000 ? 'live' : `as of ${ago(age)}`);
  if (isStale) {
    const text = last === null ? 'No answer from this controller' : `No answer from this controller for ${duration(age)}`;
    document.title = text;
    showVerdict({style: 'unknown', text, advice: ['Whether writes work is not known here → open this page on another controller, or run: kvorumctl status']},
                last === null ? '' : 'What follows is old.');
  }
}

async function ask() {
  try {
    const answer = await fetch('/api/overview', {signal: AbortSignal.timeout(ANSWER_LIMIT_MS)});
    if (answer.ok) {
      last = {overview: await answer.json(), at: performance.now()};
      show(last.overview);
    }
  } catch {
    // It is gone, or does not answer in time: the age tells.
  }
  showAge();
  setTimeout(ask, POLL_MS);
}

ask();
setInterval(showAge, 1000);

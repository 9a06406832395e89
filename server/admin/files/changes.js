// Renders the recent commits.
import {badge, note, section, summary, table} from './dom.js';
import {NONE, ago, count, number} from './format.js';
import {withCode} from './status.js';

const MAX_DESCRIBED = 3;  // groups of changes per commit
const EFFECTS = {EFFECT_MADE: 'created', EFFECT_REMOVED: 'deleted', EFFECT_SET: 'set'};

const word = (name, prefix) => (name || '').replace(prefix, '').toLowerCase().replaceAll('_', ' ');

// `change` is the first of `size` consecutive changes to the partitions of one topic, or a single change.
// If `isCut`, the server has omitted the changes that follow.
function resourceText({first: change, size, isCut}) {
  const kind = word(change.kind, 'THING_KIND_');
  const name = change.name || '';
  switch (kind) {
    case 'partition':
      return size === 1 ? `partition ${number(change.partitionIndex)} of ${name}` : `${isCut ? 'at least ' : ''}${size} partitions of ${name}`;
    case 'entry':
      return `entry ${name}${change.namespace ? ` in namespace ${change.namespace}` : ''}`;
    case 'entry limits':
      return name === 'namespace' ? `limits of namespace ${change.namespace || '(default)'}` : `limits of ${name === 'store' ? 'the store' : name}`;
    case 'config':
      return `config ${change.setting || ''} of ${word(change.resourceType, 'CONFIG_RESOURCE_TYPE_')} ${name || '(default)'}`;
    case 'quota':
      return `quota ${change.setting || ''}`;
    case 'credential':
      return `credential of ${name}`;
    case 'tenant':
      return `tenant ${name}${change.setting ? ` (${change.setting})` : ''}`;
    default:
      return `${kind} ${name}`;
  }
}

function changeText(group) {
  const change = group.first;
  const effect = EFFECTS[change.effect] || 'changed';
  if (change.kind === 'THING_KIND_LEADER') {
    return `node ${change.name} became the leader`;
  }
  if (change.kind === 'THING_KIND_BROKER') {
    const event = {created: 'registered', deleted: 'was unregistered'}[effect];
    return `broker ${change.name} ${event || (change.state ? `is ${change.state}` : 'changed')}`;
  }
  return `${effect} ${resourceText(group)}`;
}

function commitText(commit) {
  const groups = [];
  for (const change of commit.changes || []) {
    const group = groups.at(-1);
    if (group && change.kind === 'THING_KIND_PARTITION' && change.kind === group.first.kind &&
        change.effect === group.first.effect && change.name === group.first.name) {
      group.size += 1;
    } else {
      groups.push({first: change, size: 1});
    }
  }
  if (groups.length > 0) {
    groups.at(-1).isCut = commit.changes.length < number(commit.changeCount);
  }
  const shown = groups.slice(0, MAX_DESCRIBED);
  const more = number(commit.changeCount) - shown.reduce((sum, group) => sum + group.size, 0);
  return shown.map(changeText).join(', ') +
      (more > 0 ? ` and ${count(more, 'more change')}` : '');
}

export function changesSection(overview) {
  const commits = overview.commits || [];
  const title = 'Changes in the last 15 minutes';
  const omission = overview.quorum.dataPlane?.tenantCount > 0 && ' Writes to the keys of tenants are not listed.';
  const useCli = overview.hasMoreCommits && withCode(' Run `kvorumctl history` for all changes.');
  if (commits.length === 0) {
    return section('changes', title, overview.hasMoreCommits
        ? summary(badge('warn', 'unknown'), ' The changes could not be read, because the controller is busy or has written too much since.', useCli)
        : summary('There were no changes.', omission));
  }
  const columns = [
    ['Time', 'time', (commit) => new Date(number(commit.appendTimeMs)).toLocaleTimeString('en-GB')],
    ['Change', 'name', (commit) => [commitText(commit), note(commit.reason && `“${commit.reason}”`)]],
  ];
  const hasCallers = commits.some((commit) => commit.principal || commit.address);
  if (hasCallers) {
    columns.push(['Caller', 'name caller', ({principal, address}) =>
      [principal || (address ? 'anonymous' : NONE), note(address && `from ${address}`)]]);
  }
  const age = number(overview.timeMs) - number(commits[0].appendTimeMs);
  return section('changes', title,
      summary(overview.hasMoreCommits && [badge('info', 'incomplete'), ' '],
              `${count(commits.length, 'commit')}. The latest was ${ago(age)}.`, useCli, !hasCallers && ' Callers are recorded only with TLS.', omission),
      table(columns, commits));
}

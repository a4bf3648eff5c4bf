// Asks the node at intervals, and passes its answers to the parts of the page.
import { get, loginSeconds, oneAtATime } from './api.js';
import { showCharts } from './charts.js';
import { clusterOf } from './cluster.js';
import { showConflicts } from './conflicts.js';
import { compare, dropOutdatedDigests } from './digests.js';
import { find, showNote } from './dom.js';
import { showFaults } from './faults.js';
import { showFigures } from './figures.js';
import { duration } from './format.js';
import { configureKeys, listenForKeys } from './keys.js';
import { showMap } from './map.js';
import { showMembers } from './members.js';
import { showPermitted } from './permissions.js';
import { showShards } from './shards.js';
import { showSlowLog } from './slowlog.js';
import { say, showFailure, showState } from './state.js';

const answerSeconds = 5;

let user = null;
let lastAnswer = null;
let hasAnswered = false;  // the latest request; otherwise the node may have restarted, and want a login
let needsLogin = false;  // each further request would make the browser ask again

function showHealth(health) {
  const cluster = health.peers ? clusterOf(health) : null;
  showState(health, cluster);
  document.body.classList.toggle('stale', !cluster || health.reasons.includes('the core does not answer'));
  if (!cluster) return;
  document.title = `${health.name} · Starling`;
  find('#title').textContent = health.name;
  find('#subtitle').textContent = `cluster ${health.cluster} · version ${health.version} · up for ${duration(Math.ceil(health.uptime_seconds))} · user ${user.name}`;
  dropOutdatedDigests(cluster);
  showFigures(health, cluster);
  showMap(cluster);
  showMembers(cluster);
  showShards(health, cluster);
  configureKeys(user, health.shard);
}

const list = (permission, name, showIt) => oneAtATime(async () => {
  if (user?.[permission]) await get(`/${name}`).then(showIt, (error) => error.status && showNote(`#${name}`, error.message));
});
const refreshCharts = oneAtATime(async () => { if (user?.status) await get('/history').then(showCharts, () => {}); });
const lists = [refreshCharts, list('status', 'faults', showFaults), list('conflicts', 'conflicts', showConflicts), list('slowlog', 'slowlog', showSlowLog)];
const refreshLists = () => lists.forEach((refresh) => refresh());

function setUser(next) {
  if (JSON.stringify(next) === JSON.stringify(user)) return;
  user = next;
  showPermitted(user);
  if (user) configureKeys(user, null);
  refreshLists();
}

// Permissions may change.
const refreshUser = oneAtATime(() => get('/user').then(setUser, () => {}));

const poll = oneAtATime(async () => {
  try {
    if (!hasAnswered) setUser(await get('/user', loginSeconds));
    hasAnswered = true;
    if (!user.status) return say('', `The user ${user.name} may not see the state of the cluster.`);
    showHealth(await get('/health', answerSeconds));
    lastAnswer = new Date();
  } catch (error) {
    hasAnswered = false;
    needsLogin = error.status === 401;
    if (error.status) setUser(null);
    document.body.classList.add('stale');
    showFailure(error, lastAnswer);
  }
});

// A page in the background asks nothing.
const every = (seconds, work) => setInterval(() => { if (!document.hidden && !needsLogin) work(); }, seconds * 1e3);

showPermitted(null);
listenForKeys();
find('#compare').addEventListener('click', () => compare().then(poll));
find('#range').addEventListener('change', refreshCharts);
poll();
every(1, poll);
every(5, () => hasAnswered && refreshUser().then(refreshLists));

// Polls the controller and renders the current view.
import {badge, el, notice, patch, styled} from './dom.js';
import {ago, count, number} from './format.js';
import {currentRoute, href} from './route.js';
import {bannerContent, bannerOf, countTiles, problemsOf, staleBanner} from './status.js';
import {TABS, VIEWS} from './views.js';

const POLL_MS = 2000;
const REQUEST_TIMEOUT_MS = 6000;
const LIVE_MS = 4000;
const STALE_MS = 10000;
const SEARCH_DELAY_MS = 200;

const byId = (id) => document.getElementById(id);
const searchBox = byId('search').querySelector('input');
const currentView = () => VIEWS.get(currentRoute().view) || VIEWS.get('overview');

let latest = null;  // {overview, counts, receivedAt, earlierEndOffset}
let loadCount = 0;
let searchTimer = 0;
let savedScroll;  // to which the next view returns, after Back or Forward

// Returns the parsed response, or throws an error whose message can be shown.
async function get(url) {
  const response = await fetch(url, {signal: AbortSignal.timeout(REQUEST_TIMEOUT_MS)}).catch(() => {
    throw new Error('This controller did not respond.');
  });
  if (!response.ok) {
    throw new Error(await response.text() || `This controller responded with status ${response.status}.`);
  }
  return response.json();
}

function showBanner() {
  const age = latest ? performance.now() - latest.receivedAt + number(latest.overview.ageMs) : performance.now();
  const isStale = age > STALE_MS;
  document.body.classList.toggle('stale', isStale);
  patch(byId('age'), latest && (age < LIVE_MS ? 'live' : `updated ${ago(age)}`));
  if (!latest && !isStale) {
    return;
  }
  const banner = isStale ? staleBanner(age, Boolean(latest)) : bannerOf(latest.overview);
  const cluster = latest?.overview.quorum?.header.clusterId;
  byId('banner').className = banner.style;
  patch(byId('banner'), bannerContent(banner));
  patch(byId('cluster'), cluster ? `Kvorum cluster ${cluster}` : 'Kvorum');
  document.title = `${currentView().title(currentRoute().parameters)} – ${banner.title} – ${cluster || 'Kvorum'}`;
}

function showNavigation() {
  const {overview, counts} = latest;
  const view = currentView();
  const problems = problemsOf(overview);
  const style = problems.some(({severity}) => severity === 'critical') ? 'bad' : 'warn';
  const problemCount = [problems.length, styled('wide', problems.length === 1 ? ' problem' : ' problems')];
  const tab = ([name, label]) => el('a', {href: href(name), 'aria-current': name === view.tab && 'page'}, label,
      name === 'overview' && problems.length > 0 && [' ', badge(style, problemCount)]);
  patch(byId('counts'), overview.quorum && countTiles(overview, counts));
  patch(byId('tabs'), overview.quorum && TABS.map(tab));
  byId('search').hidden = !view.search || !overview.quorum || (counts.listsTopics === false && view.tab === 'topics');
  searchBox.placeholder = view.search || '';
  searchBox.ariaLabel = view.search || '';
}

// Lists come from this controller's own metadata. It counts as behind if it lacks records that the leader
// had at the previous poll, because it is normal to lack the newest ones.
function lagNotice([response]) {
  return response && response.endOffset < latest.earlierEndOffset && el('p', {class: 'notice'},
      `This controller is at least ${count(latest.earlierEndOffset - response.endOffset, 'record')} behind the leader, ` +
      'so this view may be out of date.');
}

function showView({responses, error}) {
  patch(byId('view'), error ? notice(error.message)
      : [lagNotice(responses), currentView().render(responses, {...latest, route: currentRoute()})]);
  if (savedScroll !== undefined) {
    window.scrollTo(0, savedScroll);
    savedScroll = undefined;
  }
}

async function loadView() {
  if (!latest) {
    return;
  }
  showNavigation();
  const {hash} = location;
  const load = ++loadCount;
  const urls = currentView().urls(currentRoute().parameters, latest.counts);
  const result = urls.length > 0 && latest.overview.waiting
      ? {error: new Error('This view is available after the controller has joined a cluster.')}
      : await Promise.all(urls.map(get)).then((responses) => ({responses}), (error) => ({error}));
  if (load === loadCount && hash === location.hash) {  // otherwise the result is obsolete
    showView(result);
  }
}

async function poll() {
  try {
    // A failure of the overview keeps the previous data, and the banner reports its age.
    const {restricted, listsTopics} = latest?.counts || {};
    const [overview, counts] = await Promise.all([
      get('/api/overview').catch(() => null),
      get('/api/counts').catch((error) => ({restricted, listsTopics, error: error.message})),
    ]);
    if (overview) {
      const earlierEndOffset = number(latest?.overview.endOffset);
      latest = {overview, counts, receivedAt: performance.now(), earlierEndOffset};
      showBanner();
      await loadView();
    }
  } finally {
    setTimeout(poll, POLL_MS);
  }
}

function search() {
  const {view, parameters} = currentRoute();
  history.replaceState(null, '', href(view, {...parameters, search: searchBox.value.trim(), from: ''}));
  loadView();
}

function navigate() {
  clearTimeout(searchTimer);
  searchBox.value = currentRoute().parameters.search || '';
  savedScroll = history.state?.scrollY;
  showBanner();
  const tabs = byId('tabs');
  if (savedScroll === undefined && tabs.getBoundingClientRect().top < 0) {
    tabs.scrollIntoView();
  }
  loadView();
}

searchBox.addEventListener('input', () => {
  clearTimeout(searchTimer);
  searchTimer = setTimeout(search, SEARCH_DELAY_MS);
});
byId('search').addEventListener('submit', (event) => event.preventDefault());
// The browser would restore the position before the view has loaded.
history.scrollRestoration = 'manual';
document.addEventListener('click', ({target}) => target.closest('a') && history.replaceState({scrollY: window.scrollY}, ''));
window.addEventListener('hashchange', navigate);
navigate();
poll();
setInterval(showBanner, 1000);

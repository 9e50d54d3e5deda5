// The server renders every page. This script replaces the fragments that change, updates elapsed
// times and adds keyboard shortcuts. It never builds HTML from text.
'use strict';

const byId = id => document.getElementById(id);

// ---- Times

// The difference between the server's clock and the browser's, in milliseconds.
let clockOffset = Number(document.body.dataset.now ?? Date.now()) - Date.now();

// Must match `duration` in page/time.rs.
function duration(seconds) {
  if (seconds < 120) return `${seconds} s`;
  if (seconds < 7200) return `${Math.floor(seconds / 60)} min`;
  if (seconds < 172800) return `${Math.floor(seconds / 3600)} h`;
  return `${Math.floor(seconds / 86400)} days`;
}

function updateTimes() {
  for (const element of document.querySelectorAll('[data-since]')) {
    const elapsed = Date.now() + clockOffset - Number(element.dataset.since);
    const text = duration(Math.max(0, Math.floor(elapsed / 1000)));
    if (element.textContent !== text) element.textContent = text;
  }
}

// ---- Fragments

// Fragments that wait until the user's text selection leaves them, by id.
const deferred = new Map();

function hasSelection(element) {
  const selection = getSelection();
  return !selection.isCollapsed && selection.containsNode(element, true);
}

function replaceFragment(fresh) {
  const old = byId(fresh.id);
  if (!old) return;
  // The headline must be current even while it is selected.
  if (fresh.id !== 'headline' && hasSelection(old)) {
    deferred.set(fresh.id, fresh);
    return;
  }
  deferred.delete(fresh.id);
  const focused = old.contains(document.activeElement) ? document.activeElement : null;
  const twinsIn = root => [...root.querySelectorAll(focused.localName)]
    .filter(other => other.getAttribute('href') === focused.getAttribute('href'));
  const position = focused ? twinsIn(old).indexOf(focused) : -1;
  // A choice that the user has made stays.
  for (const select of fresh.querySelectorAll('select')) {
    const choice = [...old.querySelectorAll('select')].find(other => other.ariaLabel === select.ariaLabel)?.value;
    if ([...select.options].some(option => option.value === choice)) select.value = choice;
  }
  if (old.querySelector('details')?.open) fresh.querySelector('details')?.setAttribute('open', '');
  old.replaceWith(fresh);
  if (focused) (twinsIn(fresh)[position] ?? twinsIn(fresh)[0] ?? byId('page')).focus({ preventScroll: true });
  if (fresh.id === 'summary') announce(fresh);
  updateTimes();
}

function announce(source) {
  document.title = source.dataset.title;
  const region = byId('announcement');
  if (region.textContent !== source.dataset.headline) region.textContent = source.dataset.headline;
}

// ---- The event stream

const SILENCE_LIMIT = 5000;
let stream = null;
let lastEvent = Date.now();
let lastAttempt = 0;

function setOffline(isOffline) {
  const notice = byId('offline');
  if (notice.hidden !== isOffline) return;
  notice.hidden = !isOffline;
  byId('offline-mark').hidden = !isOffline;
  document.body.classList.toggle('is-offline', isOffline);
  byId('offline-since').dataset.since = lastEvent + clockOffset;
  announce(isOffline ? notice : byId('summary'));
}

function reload() {
  stream.close();
  // A form keeps its input. A plan is the response to a form, which a reload would submit again.
  if (!document.body.dataset.live.endsWith('=frame')) location.reload();
  else if (!document.querySelector('textarea')) location.assign('/');
}

function connect() {
  stream?.close();
  lastAttempt = Date.now();
  stream = new EventSource(document.body.dataset.live);
  const on = (kind, handle) => stream.addEventListener(kind, event => {
    lastEvent = Date.now();
    handle(event.data);
  });
  on('fragment', html => {
    const template = document.createElement('template');
    template.innerHTML = html;
    replaceFragment(template.content.firstElementChild);
  });
  on('heartbeat', now => {
    clockOffset = Number(now) - Date.now();
    setOffline(false);
  });
  on('reload', reload);
  stream.addEventListener('error', () => {
    // The server has rejected the stream. Without a session, a reload leads to the login page.
    if (stream.readyState !== EventSource.CLOSED) return;
    fetch(document.body.dataset.live, { method: 'HEAD' }).then(({ status }) => status === 401 && reload(), () => {});
  });
}

function checkStream() {
  const now = Date.now();
  if (now - lastEvent > SILENCE_LIMIT) {
    setOffline(true);
    if (now - lastAttempt > SILENCE_LIMIT) connect();
  }
  updateTimes();
}

if (document.body.dataset.live) {
  connect();
  setInterval(checkStream, 1000);
  document.addEventListener('selectionchange', () => [...deferred.values()].forEach(replaceFragment));
}

// ---- The link for wall screens: its token follows the "#", which browsers do not send

const tokenForm = byId('token-login');
if (tokenForm && location.hash.length > 1) {
  tokenForm.elements.token.value = location.hash.slice(1).replace(/^token=/, '');
  history.replaceState(null, '', location.pathname);
  tokenForm.submit();
}

// ---- Forms

// A plan can take a while. The current page stays, with a note.
addEventListener('submit', event => event.target.querySelector('.working')?.removeAttribute('hidden'));
addEventListener('pageshow', () => document.querySelectorAll('.working').forEach(note => { note.hidden = true; }));

// ---- Keys

const PAGES = { n: '/', t: '/timeline', c: '/changes' };
let previousKey = '';

function moveFocus(step) {
  const rows = [...document.querySelectorAll('main a.row')];
  rows[Math.max(rows.indexOf(document.activeElement) + step, 0)]?.focus();
}

function handleKey(key) {
  if (previousKey === 'g' && Object.hasOwn(PAGES, key)) location.assign(PAGES[key]);
  else if (key === '/') byId('find').focus();
  else if (key === '?') byId('keys').showModal();
  else if (key === 'j') moveFocus(1);
  else if (key === 'k') moveFocus(-1);
  else if (key === 'Escape') history.back();
  else return false;
  return true;
}

addEventListener('keydown', event => {
  const isTyping = event.target.matches('input, textarea, select');
  if (!byId('keys') || byId('keys').open || isTyping || event.ctrlKey || event.metaKey || event.altKey) return;
  if (handleKey(event.key)) event.preventDefault();
  previousKey = event.key;
});

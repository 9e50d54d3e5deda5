// Uses the page as an administrator does, with and without JavaScript. The lab's scenario
// `web-page` starts this program, with the settings as arguments.
//
// Each line of the output has tab-separated words for the scenario: `ok STEP`, `fail STEP REASON…`,
// or a request such as `power-off 2`. The scenario replies to a request with one line.
'use strict';

const assert = require('node:assert/strict');
const readline = require('node:readline');
const { chromium } = require('playwright-core');
const { checkLayout } = require('./layout');

const [url, executable, screenshots, user, password, secret, ...nodes] = process.argv.slice(2);
const settings = { url, executable, screenshots, user, password, secret, nodes };
const TIMEOUT = 240_000;
const MISSING_FILE = '/etc/<b>shop</b> & "co".conf';
const replies = readline.createInterface({ input: process.stdin })[Symbol.asyncIterator]();
const send = (...words) => console.log(words.join('\t').replaceAll('\n', '\t'));

async function request(...words) {
  send(...words);
  const { value } = await replies.next();
  assert.ok(value?.startsWith('done '), `${words.join(' ')}: ${value}`);
  return value.slice('done '.length);
}

// One tab. Without JavaScript it reloads while it waits; with JavaScript it never does.
class Tab {
  static async open(browser, isLive) {
    // The lab's certificate authority is not in the browser's store.
    const context = await browser.newContext({ baseURL: settings.url, ignoreHTTPSErrors: true, javaScriptEnabled: isLive });
    context.setDefaultTimeout(TIMEOUT);
    return new Tab(await context.newPage(), isLive);
  }

  constructor(page, isLive) {
    this.page = page;
    this.isLive = isLive;
    this.errors = [];
    page.on('pageerror', error => this.errors.push(error.message));
    page.on('console', message => {
      if (message.text().includes('Content Security Policy')) this.errors.push(message.text());
    });
  }

  // Later steps depend on this one, so a failure ends the test.
  async step(name, run) {
    const label = `${this.isLive ? 'with' : 'without'} JavaScript: ${name}`;
    try {
      await run();
      assert.deepEqual(this.errors, []);
      send('ok', label);
    } catch (error) {
      const text = await this.page.locator('body').innerText({ timeout: 5000 }).catch(() => '');
      send('fail', label, `${error.message}\n${this.page.url()}\n${text.slice(0, 3000)}`);
      throw error;
    }
  }

  async shows(selector, text) {
    const found = this.page.locator(selector).filter({ hasText: text, visible: true }).first();
    if (this.isLive) return found.waitFor();
    for (const end = Date.now() + TIMEOUT; await found.count() === 0; await this.page.reload()) {
      assert.ok(Date.now() < end, `no ${selector} contains ${text}`);
      await new Promise(resolve => setTimeout(resolve, 500));
    }
  }

  async click(role, name) {
    const loaded = this.page.waitForEvent('load');
    await Promise.all([loaded, this.page.getByRole(role, { name, exact: true }).first().click()]);
  }

  // Opens the page of a node, a resource or a part of a service.
  async openFromOverview(name) {
    await this.click('link', 'Now');
    const link = this.page.getByRole('link', { name, exact: true });
    while (await link.count() === 0) await this.click('link', /^show \d+ parts? of /);
    await this.click('link', name);
  }

  async openOtherActions() {
    await this.page.getByText('Other actions').click();
  }

  // Opens one of the forms of the resource whose page is shown.
  async change(form) {
    await this.openOtherActions();
    await this.click('link', 'Change…');
    if (form) await this.click('link', form);
  }

  async logIn(password) {
    await this.page.getByLabel('User').fill(settings.user);
    await this.page.getByLabel('Password').fill(password);
    await this.click('button', 'Log in');
  }

  // axe-core needs JavaScript. The server sends the same HTML to both tabs.
  async checkLayout(name) {
    if (!this.isLive) return;
    const faults = await checkLayout(this.page, settings.screenshots, name);
    const label = `  layout and axe-core: ${name}`;
    if (faults.length === 0) send('ok', label);
    else send('fail', label, faults.join('\n'));
  }
}

async function logIn(tab) {
  await tab.step('a wrong password is rejected', async () => {
    await tab.page.goto('/');
    await tab.logIn('wrong');
    await tab.page.getByRole('alert').waitFor();
    assert.equal(await tab.page.getByLabel('User').inputValue(), settings.user);
  });
  await tab.checkLayout('login');
  await tab.step('login and overview', async () => {
    await tab.logIn(settings.password);
    await tab.shows('h1', 'Everything runs.');
    await tab.shows('tr:has(a:text-is("web"))', 'runs');
    assert.equal(await tab.page.locator('#board a:text-is("web-server")').count(), 0);
    await tab.click('link', 'show 2 parts of web');
    await tab.shows('tr:has(a:text-is("web-server"))', 'runs');
    await tab.shows('tr:has(a:text-is("db")) .m-promoted', 'promoted');
    await tab.shows('tr:has(a:text-is("db")) .m-unpromoted', 'unpromoted');
  });
  await tab.checkLayout('overview');
}

async function failAndUndo(tab) {
  const { page } = tab;
  await tab.step('the form has the parameters of the agent, and no secret', async () => {
    await tab.openFromOverview('web-server');
    await tab.shows('h1', 'web-server runs on');
    assert.ok(!(await page.content()).includes(settings.secret));
    await tab.change();
    await tab.shows('label', 'The path of the configuration file');
    assert.ok(!(await page.content()).includes(settings.secret));
  });
  await tab.step('invalid text is rejected and kept', async () => {
    await page.getByLabel('Configuration text').fill('primitiv </textarea>');
    await tab.click('button', 'Preview the text…');
    await page.getByRole('alert').waitFor();
    assert.equal(await page.getByLabel('Configuration text').inputValue(), 'primitiv </textarea>');
  });
  await tab.checkLayout('edit');
  await tab.step('a change shows its plan first', async () => {
    await page.getByLabel('configfile').fill(MISSING_FILE);
    await tab.click('button', 'Preview the parameters…');
    await tab.shows('.diff', '<b>shop</b>');
    await tab.shows('.plan', 'web-server');
    assert.equal(await request('parameter', 'configfile'), '/etc/hosts');
  });
  await tab.checkLayout('plan');
  await tab.step('the commit makes the start fail', async () => {
    await tab.click('button', 'Commit');
    await tab.shows('h1', 'web-server does not run');
    assert.equal(await request('parameter', 'configfile'), MISSING_FILE);
    assert.equal(await request('parameter', 'password'), settings.secret);
  });
  await tab.checkLayout('result');
  await tab.step('the overview has the reason, as text', async () => {
    await tab.click('link', 'Now');
    await tab.shows('#headline', 'You need to act');
    await tab.shows('h1', 'web cannot start');
    await tab.shows('#headline .quote', `Configuration file ${MISSING_FILE} not found`);
    assert.match(await page.title(), /^✕/);
  });
  await tab.checkLayout('failed');
  await tab.step('the page of the resource has the reason', async () => {
    await tab.click('link', 'web-server');
    await tab.shows('main', `Configuration file ${MISSING_FILE} not found`);
    await tab.shows('#placement', '-INFINITY');
  });
  await tab.checkLayout('resource');
  await tab.step('the undo brings it back', async () => {
    await tab.shows('button', 'Undo change');
    await tab.click('button', /^Undo change \d+…$/);
    await tab.shows('.diff', '/etc/hosts');
    await tab.click('button', 'Commit');
    await tab.shows('h1', 'Done.');
    await tab.click('link', 'Now');
    await tab.shows('h1', 'Everything runs.');
    await tab.click('link', 'Changes');
    await tab.shows('tbody tr', settings.user);
  });
  await tab.checkLayout('changes');
}

// Follows a button through its plan to the result.
async function commit(tab, button, planned) {
  await tab.click('button', button);
  await tab.shows('.plan', planned);
  await tab.click('button', 'Commit');
  await tab.shows('h1', 'Done.');
}

async function operate(tab) {
  const { page } = tab;
  const open = name => tab.openFromOverview(name);
  let target;
  await tab.step('a member of a group moves to a chosen node', async () => {
    await open('web-server');
    target = await page.getByLabel('Destination').locator('option').last().getAttribute('value');
    assert.ok(settings.nodes.includes(target), `no destination is offered: ${target}`);
    await page.getByLabel('Destination').selectOption(target);
    await commit(tab, 'Move…', `start web-server on ${target}`);
    await open('web-server');
    await tab.shows('h1', `web-server runs on ${target}`);
    assert.equal(await page.locator('#actions').getByRole('button').count(), 1);
  });
  await tab.step('the other actions stay open while the page changes', async () => {
    await tab.openOtherActions();
    target = await page.getByLabel('Node to pin it to').locator('option').last().getAttribute('value');
    await request('resource', 'unmanage');
    await tab.shows('#actions button.first', 'Manage…');
    await request('resource', 'manage');
    await tab.shows('.others button', 'Unmanage…');
  });
  await tab.checkLayout('actions');
  await tab.step('a pin and its end', async () => {
    await page.getByLabel('Node to pin it to').selectOption(target);
    await commit(tab, 'Pin…', `start web-server on ${target}`);
    await open('web-server');
    await tab.openOtherActions();
    await tab.click('button', 'Unpin…');
    await tab.click('button', 'Commit');
  });
  await tab.step('a restart', async () => {
    await open('web-server');
    await tab.openOtherActions();
    await commit(tab, 'Restart…', `restart web-server on ${target}`);
  });
  await tab.step('standby and its end', async () => {
    await open(target);
    await commit(tab, 'Standby…', `stop web-server on ${target}`);
    await open(target);
    await tab.shows('h1', `${target} is in standby`);
    await commit(tab, 'End standby…', `start database on ${target}`);
    await tab.click('link', 'Now');
    await tab.shows('h1', 'Everything runs.');
  });
  await tab.step('fencing shows its plan and asks for the name', async () => {
    await open(target);
    await tab.click('button', 'Fence…');
    await tab.shows('.plan', `fence ${target}`);
    await page.getByLabel(`Type ${target}`).waitFor();
    await tab.click('link', 'Cancel');
  });
}

// Builds a service with forms only, breaks it with the automatic revert, and deletes it.
async function build(tab) {
  const { page } = tab;
  const open = name => tab.openFromOverview(name);
  const preview = async planned => { await tab.click('button', 'Preview…'); await tab.shows('.diff', planned); };
  const confirm = async () => { await tab.click('button', 'Commit'); await tab.shows('h1', 'Done.'); };
  const members = [
    ['site-ip', 'IPaddr2', { ip: '192.168.100.100', cidr_netmask: '24' }],
    ['site-files', 'Filesystem', { device: 'tmpfs', directory: '/run/site', fstype: 'tmpfs' }],
    ['site-server', 'apache', { configfile: '/etc/apache2/apache2.conf', statusurl: 'http://127.0.0.1/server-status' }],
  ];
  await tab.step('the search uses descriptions, and lists the usual agents first', async () => {
    const searches = { address: /IPaddr\s+Floating/, floating: /IPaddr\s+Floating/, postgres: /pgsql.*PostgreSQL/s, 'symbolic link': /symlink/ };
    for (const [words, first] of Object.entries(searches)) {
      await page.goto(`/edit?form=agents&q=${words}`);
      assert.match(await page.locator('.rows tr').first().innerText(), first);
    }
  });
  for (const [id, agent, parameters] of members) {
    const joinsLater = id === members[1][0];
    const isFirst = id === members[0][0];
    await tab.step(`the search finds ${agent}`, async () => {
      await tab.click('link', 'Changes');
      await tab.click('link', 'Add a resource…');
      await page.getByLabel('Agent').fill(`heartbeat ${agent.toLowerCase()}`);
      await tab.click('button', 'Search the agents');
    });
    if (isFirst) await tab.checkLayout('agents');
    await tab.step('its form is filled in', async () => {
      await tab.click('link', `ocf:heartbeat:${agent}`);
      await page.getByLabel('Name of the resource').fill(id);
      if (!joinsLater) await page.getByLabel('Group (optional)').fill('site');
      for (const section of await page.locator('main details').all()) {
        if (await section.getAttribute('open') === null) await section.locator('summary').click();
      }
      for (const [name, value] of Object.entries(parameters)) await page.locator(`[name="value.${name}"]`).fill(value);
    });
    if (isFirst) await tab.checkLayout('add');
    await tab.step(`${id} starts in the group`, async () => {
      await preview(id);
      await tab.shows('.plan', `start ${id}`);
      if (joinsLater) {
        await tab.shows('.warning', 'may run on another node than site-ip');
        await confirm();
        await open(id);
        await tab.change('Group');
        await page.getByLabel('Group (empty for none)').fill('site');
        await preview(id);
      }
      await confirm();
    });
  }
  const node = settings.nodes[2];
  await tab.step('a location is filled in', async () => {
    await open('site');
    await tab.change('Constraints');
    await tab.click('link', 'Add a location…');
    await page.getByLabel('Name of the constraint').fill('site-home');
    await page.locator('[name=node]').selectOption(node);
    await page.getByLabel('Score').fill('INFINITY');
  });
  await tab.checkLayout('constraint');
  await tab.step('the group serves on that node', async () => {
    await preview('site-home');
    await confirm();
    await open('site');
    await tab.shows('h1', `site runs on ${node}`);
    assert.match(await request('site'), /^200 tmpfs/);
    await tab.change('Constraints');
    await tab.shows('h2', 'site-home');
  });
  await tab.checkLayout('constraints');
  await tab.step('a form edits an operation and a meta attribute', async () => {
    await open('site-ip');
    await tab.change('Operations and meta attributes');
    await page.locator('fieldset:has([value=monitor])').getByLabel('Timeout').fill('77s');
    for (const closed of await page.locator('details:not([open]) > summary', { hasText: 'Other parameters' }).all()) await closed.click();
    await page.locator('[name="value.failure-timeout"]').fill('1h');
    await preview('timeout=77s');
    await confirm();
    assert.match(await request('configuration'), /timeout=77s.*failure-timeout=1h.*group site site-ip site-files site-server/);
  });
  await tab.step('a change that stops the server is reverted', async () => {
    await open('site-server');
    await tab.change();
    await page.locator('[name="value.configfile"]').fill('/nonexistent');
    await tab.click('button', 'Preview the parameters…');
    await page.getByLabel('Revert automatically').check();
    await tab.click('button', 'Commit');
    await tab.shows('h1', 'The change was reverted');
    await tab.shows('.reason', 'site-server did not run');
    assert.match(await request('site'), /^200 tmpfs/);
  });
  await tab.step('the group is stopped and deleted', async () => {
    await open('site');
    await tab.openOtherActions();
    await commit(tab, 'Stop…', 'stop site-server');
    await open('site');
    await tab.openOtherActions();
    await tab.click('button', 'Delete…');
    await tab.shows('.diff', '- rsc_location site-home');
    await confirm();
    assert.doesNotMatch(await request('configuration'), /site-/);
  });
}

// The lab has no systemd. service.js adds a unit on machines that have it.
async function addService(tab) {
  const { page } = tab;
  await tab.step('one form plans a service, and asks the nodes', async () => {
    await tab.click('link', 'Now');
    await tab.click('link', 'Add a service…');
    await page.getByLabel(/^Name/).fill('shop');
    await page.getByLabel(/^Address/).fill('192.168.100.101/24');
    await page.getByLabel(/^Health check/).fill('true');
    await tab.click('button', 'Preview…');
    assert.equal(await page.locator('main h1:visible').innerText(), 'Add the service shop');
    assert.equal(await page.locator('.readiness tr').count(), settings.nodes.length);
  });
  await tab.step('the service answers', async () => {
    await tab.click('button', 'Commit');
    await tab.shows('h1', 'Done.');
    await tab.click('link', 'Now');
    await tab.shows('tr:has(a:text-is("shop"))', 'answers');
  });
}

async function useKeys(tab) {
  const { page } = tab;
  const press = async (...keys) => { for (const key of keys) await page.keyboard.press(key); };
  const pressAndLoad = (...keys) => Promise.all([page.waitForEvent('load'), press(...keys)]);
  await tab.step('keys and find', async () => {
    await pressAndLoad('g', 'n');
    await press('?');
    await page.getByRole('dialog').waitFor();
    await press('Escape', '/');
    await page.keyboard.type('web-servr');
    await pressAndLoad('Enter');
    await tab.shows('h1', 'web-servr');
    await pressAndLoad('j', 'Enter');
    await tab.shows('h1', 'web-server runs on');
  });
}

async function cutPower(live, plain) {
  const lost = settings.nodes[1];
  await live.step('the page of a node shows what its failure would cause', async () => {
    await live.click('link', 'Now');
    await live.click('link', lost);
    await live.shows('#failure', 'db');
  });
  await live.checkLayout('node');
  await live.step('a power cut appears without a reload, and the focus stays', async () => {
    await live.click('link', 'Now');
    await live.page.locator('#board a:text-is("db")').focus();
    await request('power-off', 2);
    await live.shows('h1', `${lost} is lost`);
    await live.shows('#announcement', `${lost} is lost`);
    await live.shows('#headline .quote', 'no answer from the switch');
    assert.equal(await live.page.evaluate(() => document.activeElement.textContent), 'db');
  });
  await live.checkLayout('lost');
  await plain.step('confirming that the node is off requires its name', async () => {
    await plain.click('link', 'Now');
    await plain.shows('h1', `${lost} is lost`);
    await plain.click('button', `Confirm that ${lost} is off…`);
    await plain.page.getByLabel(`Type ${lost}`).fill(settings.nodes[2]);
    await plain.click('button', 'Confirm');
    await plain.page.getByRole('alert').waitFor();
    await plain.page.getByLabel(`Type ${lost}`).fill(lost);
    await plain.click('button', 'Confirm');
    await plain.click('link', 'Now');
  });
  for (const tab of [live, plain]) {
    await tab.step('the database is promoted on another node', async () => {
      await tab.shows('#board thead', 'offline');
      await tab.shows('tr:has(a:text-is("db")) .m-promoted', 'promoted');
    });
    await tab.step('the timeline has the incident', async () => {
      await tab.click('link', 'Timeline');
      await tab.shows('.path', 'Timeline');
      await tab.shows('.events li', /promot/i);
    });
    await tab.checkLayout('timeline');
    // On a slow machine, the loss and the recovery are separate incidents.
    await tab.step('the list of all events has the loss', async () => {
      await tab.click('link', 'All events');
      const loss = tab.page.locator('.events .key', { hasText: `${lost} is lost.` });
      while (await loss.count() === 0) await tab.click('link', 'Earlier events');
    });
  }
}

async function loseCluster(live, plain) {
  await plain.step('logout', async () => {
    await plain.click('button', 'Log out');
    await plain.page.goto('/changes');
    await plain.page.getByLabel('Password').waitFor();
  });
  const wall = await Tab.open(live.page.context().browser(), true);
  await wall.step('the link for a wall screen can only read', async () => {
    const link = new URL(await request('wall-link'));
    await wall.page.goto(link.pathname + link.hash);
    await wall.shows('#board', 'web');
    assert.equal(new URL(wall.page.url()).hash, '');
    await wall.click('link', 'web');
    await wall.shows('.buttons', 'needs the role operate');
    assert.equal(await wall.page.locator('main button:enabled').count(), 0);
    await wall.page.close();
  });
  await live.step('the loss of quorum', async () => {
    await live.click('link', 'Now');
    await request('power-off', 3);
    await live.shows('h1', 'quorum');
    await live.shows('#live', 'not live');
  });
  await live.checkLayout('no-quorum');
  await live.step('the cluster ends on this node', async () => {
    await request('end-cluster', 1);
    await live.shows('h1', `The cluster does not run on ${settings.nodes[0]}`);
    await live.shows('#board', 'last known state');
  });
  await live.step('the node of the page is lost', async () => {
    await request('power-off', 1);
    await live.shows('h1', `${settings.nodes[0]} does not respond`);
    await live.shows('#offline a', `Open ${settings.nodes[2]}`);
  });
  await live.checkLayout('offline');
}

async function main() {
  const browser = await chromium.launch({
    executablePath: settings.executable,
    args: ['--disable-gpu', '--disable-quic', '--no-first-run', '--disable-background-networking',
      '--disable-component-update', '--disable-sync', '--no-proxy-server'],
  });
  try {
    const [live, plain] = [await Tab.open(browser, true), await Tab.open(browser, false)];
    for (const tab of [live, plain]) {
      await logIn(tab);
      await failAndUndo(tab);
    }
    await operate(live);
    await build(live);
    await addService(plain);
    await useKeys(live);
    await cutPower(live, plain);
    await loseCluster(live, plain);
  } finally {
    await browser.close();
  }
}

main().then(() => process.exit(0), error => {
  console.error(error.stack);
  process.exit(1);
});

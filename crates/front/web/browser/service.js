// Performs one step of `tests/machines/service-page` in Chromium.
// node service.js URL CHROMIUM SCREENSHOTS USER PASSWORD STEP ARGUMENT…
'use strict';

const assert = require('node:assert/strict');
const { chromium } = require('playwright-core');
const { checkLayout } = require('./layout');

const [baseURL, executablePath, screenshots, user, password, step, ...stepArguments] = process.argv.slice(2);
const TIMEOUT = 240_000;
const ROW = '#board tr:has(a:text-is("web"))';
let page;

const shows = (selector, hasText) => page.locator(selector).filter({ hasText, visible: true }).first().waitFor();
const click = (role, name) => Promise.all([page.waitForEvent('load'), page.getByRole(role, { name, exact: true }).first().click()]);
const field = label => page.getByRole('textbox', { name: new RegExp(`^${label}`) });
const hasLayout = async name => assert.deepEqual(await checkLayout(page, screenshots, name), []);

async function preview(title) {
  await click('button', 'Preview…');
  assert.deepEqual(await page.getByRole('alert').allInnerTexts(), []);
  await shows('h1', title);
}

async function openForm() {
  await click('link', 'web');
  await page.getByText('Other actions').click();
  await click('link', 'Change…');
}

// Follows one of the actions of web to its plan.
async function plan(button, command) {
  await click('link', 'Now');
  await click('link', 'web');
  if (!await page.getByRole('button', { name: button, exact: true }).isVisible()) await page.getByText('Other actions').click();
  await click('button', button);
  await shows('.commands', command);
}

async function perform(verb, result) {
  await plan(`${verb}…`, `quorate service ${verb.toLowerCase()} web`);
  await click('button', 'Commit');
  await shows('h1', 'Done.');
  await click('link', 'Now');
  await shows(ROW, result);
}

async function beginTest() {
  await plan('Test…', 'quorate service test web');
  await click('button', 'Commit');
  await shows('h1', 'The test of web is running.');
}

const rowNames = (within = page) => within.locator('#board tbody a.row').allInnerTexts();

const STEPS = {
  async add(address, check, usedAddress) {
    await hasLayout('empty');
    await click('link', 'Add a service…');
    await field('Name').fill('web');
    await field('Unit').fill('nginx');
    await field('Address').fill(usedAddress);
    await field('Health check').fill(check);
    await click('button', 'Preview…');
    await shows('[role=alert]', usedAddress.split('/')[0]);
    await hasLayout('form');
    await field('Address').fill(address);
    await preview('Add the service web');
    await shows('.readiness td', /^ready/);
    await hasLayout('plan');
    await click('button', 'Commit');
    await shows('h1', 'Done.');
    await click('link', 'Now');
    await shows(ROW, 'answers');
    await shows(`${ROW} .m-fine`, 'ready');
    await shows('h1', 'Everything runs.');
    await hasLayout('overview');
  },

  async revert(check, failingCheck) {
    await openForm();
    assert.equal(await field('Unit').inputValue(), 'nginx');
    assert.equal(await field('Health check').inputValue(), check);
    await hasLayout('change');
    await field('Health check').fill(failingCheck);
    await preview('Change web');
    await click('button', 'Commit');
    await shows('h1', 'The change was reverted');
    await click('link', 'Now');
    await shows(ROW, 'answers');
    await openForm();
    assert.equal(await field('Health check').inputValue(), check);
  },

  async log(text) {
    await shows(ROW, 'failed');
    await shows(ROW, 'answers');
    await hasLayout('failed');
    await click('link', 'web');
    await shows('.reason samp', text);
    await hasLayout('log');
  },

  async logs(text, secret) {
    await click('link', 'web');
    await page.getByText('Other actions').click();
    await click('link', 'Logs');
    await shows('.events samp', text);
    assert.ok(new Set(await page.locator('.events .where').allInnerTexts()).size > 1);
    assert.ok(!(await page.content()).includes(secret));
    await hasLayout('logs');
  },

  async verbs() {
    await perform('Stop', 'disabled on all nodes');
    for (const verb of ['Start', 'Restart', 'Move']) await perform(verb, 'answers');
  },

  async retry() {
    await perform('Retry', 'answers');
    await page.locator(`${ROW} .m-failed`).waitFor({ state: 'detached' });
  },

  async test(title, detail) {
    await beginTest();
    await shows('h1', title);
    await shows('.tested', detail);
    await hasLayout(`test-${title.split(' ')[2]}`);
  },

  // The browser ends while the test runs.
  async leave() {
    await plan('Test…', 'quorate service test web');
    await hasLayout('test-plan');
    await beginTest();
  },

  async cancel() {
    await beginTest();
    await click('button', 'Cancel the test…');
    await shows('.plan', 'return web to');
    await click('button', 'Commit');
    await shows('h1', 'Done.');
  },

  async nine(browser) {
    await shows('h1', 'Everything runs.');
    assert.equal((await rowNames()).filter(name => name !== 'plugs').length, 9);
    await hasLayout('nine');
    await page.setViewportSize({ width: 1280, height: 720 });
    const button = await page.getByRole('link', { name: 'Add a service…' }).boundingBox();
    assert.ok(button.y < (await page.locator('#board table').boundingBox()).y && button.y + button.height < 720);

    const storageState = await page.context().storageState();
    const plain = await browser.newPage({ baseURL, ignoreHTTPSErrors: true, javaScriptEnabled: false, storageState });
    await plain.goto('/');
    for (const tab of [page, plain]) {
      await Promise.all([tab.waitForEvent('load'), tab.getByRole('link', { name: 'show 3 parts of web' }).click()]);
      assert.equal((await rowNames(tab)).filter(name => name.startsWith('web')).length, 4);
    }
    await hasLayout('parts');

    // Another tab stops web, which updates the board of this one.
    const watching = page;
    page = await browser.newPage({ baseURL, ignoreHTTPSErrors: true, storageState });
    page.setDefaultTimeout(TIMEOUT);
    await page.goto('/');
    await perform('Stop', 'disabled on all nodes');
    page = watching;
    await shows(ROW, 'disabled on all nodes');
    assert.equal((await rowNames()).filter(name => name.startsWith('web')).length, 4);
  },
};

async function main() {
  const browser = await chromium.launch({ executablePath, args: ['--disable-gpu', '--no-proxy-server'] });
  try {
    // The cluster's certificate authority is not in the browser's store.
    page = await browser.newPage({ baseURL, ignoreHTTPSErrors: true });
    page.setDefaultTimeout(TIMEOUT);
    await page.goto('/');
    await page.getByLabel('User').fill(user);
    await page.getByLabel('Password').fill(password);
    await click('button', 'Log in');
    await STEPS[step](...stepArguments, browser);
  } catch (error) {
    const text = await page?.locator('main').innerText({ timeout: 5000 }).catch(() => '');
    console.error(`${error.stack}\n${text?.replace(/\s+/g, ' ').slice(0, 3000)}`);
    process.exitCode = 1;
  } finally {
    await browser.close();
  }
}

main();

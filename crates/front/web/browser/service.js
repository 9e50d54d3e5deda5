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
    await STEPS[step](...stepArguments);
  } catch (error) {
    const text = await page?.locator('main').innerText({ timeout: 5000 }).catch(() => '');
    console.error(`${error.stack}\n${text?.replace(/\s+/g, ' ').slice(0, 3000)}`);
    process.exitCode = 1;
  } finally {
    await browser.close();
  }
}

main();

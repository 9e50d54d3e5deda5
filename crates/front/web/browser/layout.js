// Checks a page at three widths, light and dark: nothing overlaps or is cut, and axe-core reports
// nothing. Saves a screenshot of each combination.
'use strict';

const path = require('node:path');
const axe = require('axe-core');

const SIZES = [{ width: 390, height: 844 }, { width: 820, height: 1180 }, { width: 1920, height: 1080 }];
// The dark theme changes only colours.
const RULES = {
  light: { type: 'tag', values: ['wcag2a', 'wcag2aa', 'wcag21a', 'wcag21aa', 'wcag22aa', 'best-practice'] },
  dark: { type: 'rule', values: ['color-contrast', 'link-in-text-block'] },
};

// Runs in the browser. Compares the rectangles of all visible lines of text and form fields.
function findLayoutFaults() {
  const faults = [];
  const width = document.documentElement.clientWidth;
  if (document.documentElement.scrollWidth > width) faults.push('the page is wider than the screen');
  const isShown = element => element.checkVisibility() && !element.closest('.skip, textarea, .find kbd')
    && !element.closest('.unseen') && getComputedStyle(element).clipPath === 'none';
  const boxes = [];
  const walker = document.createTreeWalker(document.body, NodeFilter.SHOW_TEXT);
  while (walker.nextNode()) {
    const node = walker.currentNode;
    if (!node.data.trim() || !isShown(node.parentElement)) continue;
    const range = document.createRange();
    range.selectNodeContents(node);
    for (const box of range.getClientRects()) boxes.push({ node, element: node.parentElement, box, text: node.data.trim() });
  }
  for (const node of document.querySelectorAll('input, textarea, select')) {
    if (node.checkVisibility()) boxes.push({ node, element: node, box: node.getBoundingClientRect(), text: node.name });
  }
  for (const { element, box, text } of boxes) {
    if (box.left < -1 || box.right > width + 1) faults.push(`"${text}" leaves the screen`);
    const frame = (element.closest('svg')?.querySelector(':scope > rect') ?? element.closest('td, th, button, .button, svg'))
      ?.getBoundingClientRect();
    if (frame && (box.left < frame.left - 1 || box.right > frame.right + 1)) faults.push(`"${text}" is cut`);
  }
  // On phones, the page scrolls below the navigation.
  const isFixed = ({ element }) => element.closest('nav') && getComputedStyle(element.closest('nav')).position === 'fixed';
  const scrolling = boxes.filter(one => !isFixed(one));
  scrolling.forEach((a, index) => {
    for (const b of scrolling.slice(index + 1)) {
      const across = Math.min(a.box.right, b.box.right) - Math.max(a.box.left, b.box.left);
      const down = Math.min(a.box.bottom, b.box.bottom) - Math.max(a.box.top, b.box.top);
      // The rectangles of adjacent lines include the font's leading.
      const tolerance = Math.min(a.box.height, b.box.height) / 4;
      if (a.node !== b.node && across > 1 && down > tolerance) faults.push(`"${a.text}" overlaps "${b.text}"`);
    }
  });
  return faults;
}

// Runs in the browser. A fragment that is replaced during the check gives no valid result, so the
// check is repeated.
async function findAxeFaults(runOnly) {
  for (let attempt = 1; ; attempt++) {
    const fragments = [...document.querySelectorAll('[id]')];
    const { violations } = await window.axe.run({ runOnly, resultTypes: ['violations'] });
    if (attempt === 5 || fragments.every(fragment => fragment.isConnected)) {
      return violations.flatMap(rule => rule.nodes.map(node => `${rule.id}: ${node.html}: ${node.failureSummary}`));
    }
  }
}

// Returns the faults of the page as it is now.
async function checkLayout(page, folder, name) {
  const faults = [];
  await page.evaluate(axe.source);
  for (const size of SIZES) {
    await page.setViewportSize(size);
    for (const colorScheme of ['light', 'dark']) {
      await page.emulateMedia({ colorScheme });
      const found = [...await page.evaluate(findLayoutFaults), ...await page.evaluate(findAxeFaults, RULES[colorScheme])];
      faults.push(...found.slice(0, 5).map(fault => `${size.width} px, ${colorScheme}: ${fault}`));
      // Hiding the caret needs an inline style, which the content policy forbids.
      await page.screenshot({ path: path.join(folder, `${name}-${size.width}-${colorScheme}.png`), caret: 'initial', fullPage: true });
    }
  }
  await page.setViewportSize(SIZES[1]);
  return faults;
}

module.exports = { checkLayout };

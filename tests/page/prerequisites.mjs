// Finds the browser and the packages that drive it.
import {spawnSync} from 'node:child_process';
import fs from 'node:fs';
import {createRequire} from 'node:module';
import path from 'node:path';
import {fileURLToPath} from 'node:url';

const SKIPPED = 77;
const FIRST_NODE = 20;  // the oldest Node.js version that playwright-core supports
const here = path.dirname(fileURLToPath(import.meta.url));

function skip(why) {
  console.log(`skipped: ${why}`);
  process.exit(SKIPPED);
}

function findChromium() {
  const folders = (process.env.PATH || '').split(':');
  const found = [process.env.CHROMIUM, ...folders.map((folder) => path.join(folder, 'chromium'))]
      .find((file) => file && fs.existsSync(file));
  return found || skip('there is no chromium');
}

// Loads the npm packages, and installs them on the first run.
function loadPackages(work) {
  fs.mkdirSync(work, {recursive: true});
  for (const file of ['package.json', 'package-lock.json']) {
    fs.copyFileSync(path.join(here, file), path.join(work, file));
  }
  const require = createRequire(path.join(path.resolve(work), 'package.json'));
  const load = () => ({axe: require('axe-core'), chromium: require('playwright-core').chromium});
  try {
    return load();
  } catch {
    const done = spawnSync('npm', ['ci', '--no-audit', '--no-fund'], {cwd: work, encoding: 'utf8'});
    return done.status === 0 ? load() : skip(`npm cannot install its packages: ${done.error || done.stderr.slice(-300)}`);
  }
}

// Skips the test if a prerequisite is missing. The folder `work` keeps npm's packages.
export function loadPrerequisites(work) {
  if (Number(process.versions.node.split('.')[0]) < FIRST_NODE) {
    skip(`node ${process.versions.node} is older than ${FIRST_NODE}`);
  }
  return {executablePath: findChromium(), ...loadPackages(work)};
}

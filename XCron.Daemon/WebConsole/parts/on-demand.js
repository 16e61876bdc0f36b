// The actions whose code is loaded when somebody first uses them.

import { sayFailure } from '../core/notices.js';

/** @typedef {import('./actions.js').Known} Known */
/** @typedef {import('./actions.js').Wanted} Wanted */

/** @param {Known} task */
export const pauseWithNote = task => import('./pause-note.js').then(part => part.askAndPause(task), sayFailure);

/** @param {Known[]} tasks */
export const runNow = tasks => import('./run-now.js').then(part => part.askAndRun(tasks)).catch(sayFailure);

/** @param {(part: typeof import('./repairs.js')) => Promise<void>} action */
const repair = action => import('./repairs.js').then(action).catch(sayFailure);

/** @param {Known} task @param {Wanted} run */
export const retry = (task, run) => repair(part => part.retry(task, run));

/** @param {Known} task @param {Wanted} run */
export const runAgain = (task, run) => repair(part => part.runAgain(task, run));

/** @param {Known} task @param {Wanted[]} runs */
export const dismiss = (task, runs) =>
  import('./dismissal.js').then(part => part.dismiss(task, runs)).catch(sayFailure);

/** @param {Parameters<typeof import('./bulk.js').changeMany>} request */
export const changeMany = (...request) =>
  import('./bulk.js').then(part => part.changeMany(...request)).catch(sayFailure);

/** @param {(part: typeof import('./backfill.js')) => Promise<void>} action */
export const backfill = action => import('./backfill.js').then(action).catch(sayFailure);

/** @typedef {import('./history.js').PastRuns | undefined} PastRuns */

/** @returns {Promise<PastRuns>} */
export const openHistory = () => import('./history.js').then(part => new part.PastRuns(), () => undefined);

// Finds the tasks of a chain.

import { get } from '../core/api.js';

/** The task and those before it, the first one first. @param {Task} task @param {number} max */
export async function lineTo(task, max) {
  const line = [task];
  while (line[0].predecessor && line.length < max) {
    line.unshift(await get('queryTask', { task_id: line[0].predecessor }));
  }
  return line;
}

/** Whether this step's run of this time holds back later runs. @param {Task} task @param {string} unix */
export const blocksAt = ({ task_id, next_repair: first }, unix) =>
  Boolean(first?.blocks) && first?.task_id === task_id && Number(first.scheduled_time) === Number(unix);

/** The steps around a task, each after its predecessor. @param {string} task_id @param {number} max */
export async function stepsAround(task_id, max) {
  const line = await lineTo(await get('queryTask', { task_id }), max);
  let room = max - line.length;

  /** @param {Task} task @returns {Promise<Task[]>} */
  const from = async task => [task, ...(await Promise.all((task.followers ?? []).map(async id => {
    const known = line.find(step => step.task_id === id);
    return known || room-- > 0 ? from(known ?? await get('queryTask', { task_id: id })) : [];
  }))).flat()];

  const steps = await from(line[0]);
  return { steps, isCut: room < 0 || Boolean(line[0].predecessor) };
}

// What only the grid says. It is loaded with it.

import { language } from '../core/language.js';

const english = {
  title: 'Steps by day',
  step: 'Step',
  needed: 'needed',
  gap: 'no run on this day',
  unknown: (names = '') => `Needed, but missing or not visible: ${names}`,
  maxColumns: (count = 0) => `Only ${count} columns are shown.`,
  maxRows: (count = 0) => `Only ${count} steps are shown. Open a step to see those around it.`,
};

/** @type {typeof english} */
const chinese = {
  title: '每天的各个步骤',
  step: '步骤',
  needed: '被依赖',
  gap: '这一天没有执行',
  unknown: names => `被依赖，但不存在或不可见：${names}`,
  maxColumns: count => `只显示 ${count} 列。`,
  maxRows: count => `只显示 ${count} 个步骤。打开某一步可以看到它前后的步骤。`,
};

export const words = language === 'zh' ? chinese : english;

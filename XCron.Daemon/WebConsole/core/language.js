// English or Chinese: by the browser's language, until the reader chooses.

import { english } from '../texts/english.js';
import { chinese } from '../texts/chinese.js';

const Choice = 'xcron-language';

/** @type {'en' | 'zh'} */
export const language = /^zh/i.test(localStorage.getItem(Choice) ?? navigator.language) ? 'zh' : 'en';

export const otherLanguage = language === 'zh' ? 'en' : 'zh';

export const text = language === 'zh' ? chinese : english;

/** For Intl: the reader's own English or Chinese, so that dates look as everywhere else on this machine. */
export const locale = navigator.languages.find(tag => tag.toLowerCase().startsWith(language)) ?? language;

export function switchLanguage() {
  localStorage.setItem(Choice, otherLanguage);
  location.reload();
}

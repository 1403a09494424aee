// The settings of VitePress for the manual. The pages are written for the repository, and stay as they are.
import fs from 'node:fs';
import path from 'node:path';

const read = (page) => fs.readFileSync(path.join('docs', page), 'utf8');
const title = (page) => read(page).match(/^# (.*)/)[1];

// The sidebar has the sections of the index, each with the pages that it links to.
const sidebar = read('README.md').split(/^## /m).slice(1).map((section) => ({
  text: section.split('\n')[0],
  collapsed: !section.startsWith('Start'),
  items: [...section.matchAll(/\]\((.+?\.md)\)/g)].map(([, page]) => ({text: title(page), link: '/' + page})),
}));

// A link to another file of the repository becomes its text, as in the console.
function unlinkSource(state) {
  const folder = path.posix.dirname(state.env.relativePath ?? '');
  for (const block of state.tokens) {
    let outside = false;
    for (const token of block.children ?? []) {
      if (token.type === 'link_open') outside = path.posix.join(folder, token.attrGet('href')).startsWith('../');
      if (outside && token.type.startsWith('link_')) token.type = 'text';
    }
  }
}

export default {
  title: 'Slipway',
  description: 'Build and run web apps on your own Linux machines.',
  base: process.env.BASE ?? '/',
  srcDir: 'docs',
  rewrites: {'README.md': 'index.md'},
  head: [['link', {rel: 'icon', href: 'data:,'}]],
  markdown: {
    attrs: {disable: true}, // braces are YAML
    anchor: {slugify: (heading) => heading.toLowerCase().replace(/[^\p{L}\p{N}_ -]/gu, '').replaceAll(' ', '-')},
    languageAlias: {haproxy: 'ini'},
    config(md) {
      md.core.ruler.push('unlink source', unlinkSource);
    },
  },
  themeConfig: {
    sidebar,
    nav: [{text: 'Questions', link: '/questions'}, {text: 'Error messages', link: '/errors'}],
    search: {provider: 'local'},
  },
};

// Hides the parts that the user may not read, and names the missing permissions. The node enforces them.
import { get, loginSeconds } from './api.js';
import { find, make, show } from './dom.js';

// By the fields of /user.
const parts = {
  status: { path: '/health', text: 'The cluster, the charts and the faults need +crdt.status.' },
  keys: { path: '/keys', text: 'The search for keys needs +scan.' },
  why: { path: '/why', text: 'The explanation of a key needs +crdt.why.' },
  conflicts: { path: '/conflicts', text: 'The conflicts need +crdt.status, +crdt.conflicts and all keys.' },
  slowlog: { path: '/slowlog', text: 'The slow log needs +slowlog|get.' },
};

// `user` is null while it is unknown.
export function showPermitted(user) {
  for (const section of document.querySelectorAll('[data-needs]')) {
    const isDenied = !section.dataset.needs.split(' ').some((part) => user?.[part]);
    section.classList.toggle('denied', isDenied);
    find(`nav [href="#${section.id}"]`)?.classList.toggle('denied', isDenied);
  }
  const denied = Object.keys(parts).filter((part) => user && !user[part]).map((part) => parts[part]);
  find('#denied').hidden = denied.length === 0;
  show(find('#denied ul'), denied.map(({ text }) => make('li', {}, text)));
  // A refused request makes the browser ask for a login.
  find('#denied button').onclick = () => get(denied[0].path, loginSeconds).then(() => location.reload(), () => {});
}

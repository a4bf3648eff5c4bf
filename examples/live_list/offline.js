// A service worker that lets the page load while its web server is unreachable.
const FILES = ['./', 'index.html', 'list.js'].map((file) => new URL(file, location).href);

oninstall = (event) => event.waitUntil(caches.open('list').then((cache) => cache.addAll(FILES)));

onfetch = (event) => {
  if (FILES.includes(event.request.url.split('#')[0])) {
    event.respondWith(fetch(event.request).catch(() => caches.match(event.request)));
  }
};

// The charts of /history, drawn by Chart.js.
import { find, make } from './dom.js';
import { count, duration, percent, rounded } from './format.js';

// `lines` maps figures of /history to labels. Values are divided by `unit`, so that the ticks are round numbers.
const kinds = [
  { title: 'Requests a second', lines: { requests_per_second: 'requests' }, text: rounded, axis: { suggestedMax: 1 } },
  { title: 'Command latency', lines: { p99_seconds: 'p99', p50_seconds: 'p50' }, text: duration, axis: { suggestedMax: 1e-4 } },
  { title: 'Hit rate', lines: { hit_rate: 'hits' }, text: percent, axis: { max: 1 } },
  { title: 'Greatest lag', lines: { lag_seconds: 'lag' }, text: duration, axis: { suggestedMax: 1 } },
  { title: 'Keys', lines: { keys: 'keys' }, text: rounded, axis: { suggestedMax: 4 } },
  { title: 'Clients', lines: { clients: 'clients' }, text: count, axis: { suggestedMax: 4 } },
  { title: 'CPU cores', lines: { cpu_cores: 'cores' }, text: (cores) => cores.toFixed(2), axis: { suggestedMax: 0.1 } },
  { title: 'Memory', lines: { resident_bytes: 'resident' }, text: (mib) => `${count(Math.round(mib))} MiB`, axis: { suggestedMax: 4 }, unit: 2 ** 20 },
];

const colour = (name) => () => getComputedStyle(document.documentElement).getPropertyValue(name);
const clock = (ms, timeStyle) => new Date(ms).toLocaleTimeString('en-GB', { timeStyle });

function setClockTicks(axis) {
  const minutes = (axis.max - axis.min) / 60e3;
  const step = (minutes > 15 ? 15 : minutes > 5 ? 5 : 2) * 60e3;
  axis.ticks = [];
  for (let value = Math.ceil(axis.min / step) * step; value <= axis.max; value += step) axis.ticks.push({ value });
}

// A sample between two unknown ones has no line.
function radiusOf({ dataset: { data }, dataIndex }) {
  return (data[dataIndex - 1]?.y ?? data[dataIndex + 1]?.y ?? null) === null ? 1.5 : 0;
}

function create({ title, lines, text, axis }) {
  const canvas = make('canvas', { role: 'img', 'aria-label': title });
  const latest = make('span', { class: 'soft' });
  find('#charts').append(make('div', {}, make('h3', {}, title, latest), make('div', { class: 'canvas' }, canvas)));
  const datasets = Object.values(lines).map((label, at) => {
    const tone = colour(['--accent', '--warn'][at]);
    return { label, data: [], borderColor: tone, backgroundColor: tone, borderWidth: 1.5, pointRadius: radiusOf };
  });
  const scale = (callback) => ({ grid: { color: colour('--line') }, ticks: { color: colour('--soft'), maxRotation: 0, maxTicksLimit: 5, callback } });
  const chart = new Chart(canvas, {
    type: 'line',
    data: { datasets },
    options: {
      animation: false,
      maintainAspectRatio: false,
      interaction: { mode: 'index', intersect: false },
      scales: {
        x: { type: 'linear', afterBuildTicks: setClockTicks, ...scale((ms) => clock(ms, 'short')) },
        y: { min: 0, ...axis, ...scale(text) },
      },
      plugins: {
        legend: { display: datasets.length > 1, position: 'chartArea', align: 'start', labels: { color: colour('--soft'), boxWidth: 12, boxHeight: 1 } },
        tooltip: { callbacks: { title: ([one]) => clock(one.parsed.x, 'medium'), label: (one) => `${one.dataset.label}: ${text(one.parsed.y ?? 0)}` } },
      },
    },
  });
  return { chart, latest };
}

let drawn = null;

export function showCharts(history) {
  drawn ??= kinds.map(create);
  const now = Date.now();
  const fitting = [5, 15].find((minutes) => minutes * 60 >= (history.age_seconds[0] ?? 0)) ?? 60;
  const begin = now - (find('#range').value || fitting) * 60e3;
  kinds.forEach(({ lines, text, unit = 1 }, at) => {
    const { chart, latest } = drawn[at];
    Object.keys(lines).forEach((figure, line) => {
      const points = history[figure].map((value, sample) => ({ x: now - history.age_seconds[sample] * 1e3, y: value === null ? null : value / unit }));
      chart.data.datasets[line].data = points.filter(({ x }) => x >= begin);
    });
    Object.assign(chart.options.scales.x, { min: begin, max: now });
    chart.update();
    const [{ data, label }, hasMore] = chart.data.datasets;
    const last = data.at(-1)?.y ?? null;
    latest.textContent = last === null ? '–' : (hasMore ? `${label} ` : '') + text(last);
  });
}

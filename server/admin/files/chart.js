// Draws the recent values of a rate on a time scale.
import {el, svg} from './dom.js';

const PERIOD_MS = 120_000;
const MAX_STEP_MS = 6000;  // samples that are further apart are not joined
const WIDTH = 240;
const HEIGHT = 44;
const MARGIN = 2;  // keeps the line's width inside the picture

// Returns `samples` with a new one, and without those that have left the chart. Each has `timeMs`.
export const withSample = (samples, sample) =>
  [...samples.filter(({timeMs}) => sample.timeMs - timeMs <= PERIOD_MS), sample];

// Shows the last value of `field`, its peak, and a line that has gaps where no sample was taken.
export function chart(samples, field, format) {
  const last = samples.at(-1);
  const peak = Math.max(...samples.map((sample) => sample[field]));
  const step = (sample, i) => {
    const x = WIDTH - MARGIN - (WIDTH - 2 * MARGIN) * (last.timeMs - sample.timeMs) / PERIOD_MS;
    const y = HEIGHT - MARGIN - (HEIGHT - 2 * MARGIN) * (peak > 0 ? sample[field] / peak : 0);
    const point = `${x.toFixed(1)} ${y.toFixed(1)}`;
    // The empty segment makes a lone sample visible as a dot.
    return i > 0 && sample.timeMs - samples[i - 1].timeMs <= MAX_STEP_MS ? `L${point}` : `M${point}h0`;
  };
  return [`${format(last[field])}, peak ${format(peak)}`, el('div', {class: 'chart', 'aria-hidden': 'true'},
      svg('svg', {viewBox: `0 0 ${WIDTH} ${HEIGHT}`}, svg('path', {d: samples.map(step).join('')})),
      el('small', {}, `${PERIOD_MS / 60_000} min ago`), el('small', {}, 'now'))];
}

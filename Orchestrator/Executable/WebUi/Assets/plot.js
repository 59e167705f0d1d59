/** Draws one chart with uPlot. This module and the library load when the first chart is shown. */
import { base } from './signin.js';
import { fullMoment } from './words.js';

/**
 * @typedef {object} Line
 * @property {string} label
 * @property {(number | null)[]} values null is a gap
 * @property {string} colour the name of a CSS variable
 * @property {number[]} [dash] for a reference line
 *
 * @typedef {object} ChartData
 * @property {number[]} times in Unix seconds
 * @property {Line[]} lines
 * @property {(value: number) => string} words
 * @property {boolean} isBytes
 * @property {{time: number, isDeployment: boolean}[]} marks
 */

const Height = 170;

const ByteSteps = Array.from({ length: 48 }, (_, power) => 2 ** power);

const clock = new Intl.DateTimeFormat('en-GB', { hour: '2-digit', minute: '2-digit' });
const day = new Intl.DateTimeFormat('en-GB', { day: 'numeric', month: 'short' });

/** @param {string} name */
const vendored = name => new URL(`vendor/${name}`, base).href;

/** @type {Promise<any> | null} */
let library = null;

/** @returns {Promise<any>} the class uPlot */
export function loadLibrary() {
    library ??= Promise.all([
        import(vendored('uplot.js')),
        new Promise((onload, onerror) => {
            const link = document.createElement('link');
            Object.assign(link, { rel: 'stylesheet', href: vendored('uplot.css'), onload, onerror });
            document.head.append(link);
        }),
    ]).then(([module]) => module.default);
    return library;
}

export class Plot {
    /** @type {any} */
    #plot;
    #data;

    /**
     * @param {any} uPlot
     * @param {HTMLElement} element
     * @param {ChartData} data later data must have the same lines
     * @param {(text: string) => void} announce receives the values that the keyboard has moved to
     * @param {AbortSignal} signal removes the chart
     */
    constructor(uPlot, element, data, announce, signal) {
        this.#data = data;
        /** @type {(name: string) => () => string} */
        const colour = name => () => getComputedStyle(document.documentElement).getPropertyValue(name);
        const axis = { stroke: colour('--soft'), grid: { stroke: colour('--line'), width: 1 }, ticks: { show: false } };
        /** @type {(plot: any, value: number | null) => string} */
        const valueText = (_, value) => (value === null ? '–' : data.words(value));
        /** @type {(plot: any, series: number) => string} */
        const legendColour = (_, series) => `var(${data.lines[series - 1].colour})`;
        const options = {
            width: element.clientWidth,
            height: Height,
            cursor: { y: false, drag: { x: false }, sync: { key: 'usage' } },
            legend: { markers: { stroke: legendColour } },
            scales: { y: { range: fromZero } },
            axes: [
                { ...axis, size: 28, space: 70, values: timeLabels },
                {
                    ...axis,
                    size: 78,
                    incrs: data.isBytes ? ByteSteps : undefined,
                    values: (/** @type {any} */ plot, /** @type {number[]} */ ticks) =>
                        ticks.map(tick => valueText(plot, tick)),
                },
            ],
            series: [
                { value: timeText },
                ...data.lines.map(line => ({
                    label: line.label,
                    stroke: colour(line.colour),
                    width: line.dash ? 1 : 1.5,
                    dash: line.dash,
                    value: valueText,
                    points: { show: false, size: 4, fill: colour(line.colour), filter: isolated },
                })),
            ],
            hooks: { draw: [(/** @type {any} */ plot) => this.#drawMarks(plot, colour('--soft')())] },
        };
        this.#plot = new uPlot(options, this.#columns(), element);

        const sizes = new ResizeObserver(() => this.#plot.setSize({ width: element.clientWidth, height: Height }));
        sizes.observe(element);
        matchMedia('(prefers-color-scheme: dark)').addEventListener('change', () => this.#plot.redraw(), { signal });
        element.addEventListener('keydown', event => this.#move(event, announce), { signal });
        signal.addEventListener('abort', () => {
            sizes.disconnect();
            this.#plot.destroy();
        });
    }

    /** @param {ChartData} data */
    update(data) {
        if (data === this.#data) return;
        this.#data = data;
        this.#plot.setData(this.#columns());
    }

    #columns() {
        return [this.#data.times, ...this.#data.lines.map(line => line.values)];
    }

    /**
     * @param {KeyboardEvent} event
     * @param {(text: string) => void} announce
     */
    #move(event, announce) {
        const { times, lines, words } = this.#data;
        const at = this.#plot.cursor.idx ?? times.length;
        const step = event.shiftKey ? 10 : 1;
        const wanted = { ArrowLeft: at - step, ArrowRight: at + step, Home: 0, End: times.length }[event.key];
        if (wanted === undefined || event.altKey || event.ctrlKey || event.metaKey) return;
        event.preventDefault();
        const index = Math.max(0, Math.min(times.length - 1, wanted));
        this.#plot.setCursor({ left: this.#plot.valToPos(times[index], 'x'), top: 1 });
        const values = lines.map(({ label, values }) => {
            const value = values[index];
            return `${label} ${value === null ? 'no data' : words(value)}`;
        });
        announce(`${fullMoment(times[index] * 1000)}: ${values.join(', ')}`);
    }

    /**
     * A deployment is a line with a triangle at the top; scaling is a tick at the bottom.
     * @param {any} plot
     * @param {string} colour
     */
    #drawMarks(plot, colour) {
        /** @type {CanvasRenderingContext2D} */
        const canvas = plot.ctx;
        const { left, top, width, height } = plot.bbox;
        const unit = devicePixelRatio;
        canvas.save();
        canvas.fillStyle = colour;
        for (const mark of this.#data.marks) {
            const x = Math.round(Math.max(left, Math.min(left + width, plot.valToPos(mark.time, 'x', true))));
            if (!mark.isDeployment) {
                canvas.fillRect(x - unit, top + height - 8 * unit, 2 * unit, 8 * unit);
                continue;
            }
            canvas.fillRect(x, top, unit, height);
            canvas.fill(new Path2D(`M${x - 4 * unit} ${top - 6 * unit}h${9 * unit}l${-4.5 * unit} ${7 * unit}z`));
        }
        canvas.restore();
    }
}

/** @type {(plot: any, min: number | null, max: number | null) => number[]} */
const fromZero = (_plot, _min, max) => [0, max ? max * 1.08 : 1];

/** @type {(plot: any, time: number | null) => string} */
const timeText = (_, time) => (time ? fullMoment(time * 1000) : '–');

/** @type {(plot: any, ticks: number[]) => string[]} */
const timeLabels = (_, ticks) =>
    ticks.map(tick => (clock.format(tick * 1000) === '00:00' ? day : clock).format(tick * 1000));

/**
 * A value between two gaps has no line, so it is drawn as a point.
 * @type {(plot: any, series: number) => number[]}
 */
function isolated(plot, series) {
    /** @type {(number | null)[]} */
    const values = plot.data[series];
    return [...values.keys()].filter(
        i => values[i] !== null && (values[i - 1] ?? null) === null && (values[i + 1] ?? null) === null,
    );
}

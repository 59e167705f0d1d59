/** The usage history of a service or a node, as charts. */
import { Answer } from './answer.js';
import { Growth, table } from './controls.js';
import { remember, remembered } from './route.js';
import { now, read } from './server.js';
import { h, redraw } from './view.js';
import { bytes, fullMoment, lasting } from './words.js';

/**
 * @typedef {import('./plot.js').Line} Line
 * @typedef {import('./plot.js').ChartData & {title: string, summary: string}} Figure
 * @typedef {(number | null)[]} Values
 * @typedef {{Time: string, Deployments: number, Revision?: number, Scalings: number, FromReplicas?: number,
 *   ToReplicas?: number}} Mark
 */

/** Their lengths in seconds. */
const Periods = new Map([
    ['1h', 3600],
    ['6h', 6 * 3600],
    ['24h', 24 * 3600],
    ['7d', 7 * 24 * 3600],
    ['14d', 14 * 24 * 3600],
]);

const digits = new Intl.NumberFormat('en', { maximumSignificantDigits: 3 });

/** @param {number} value */
const plain = value => digits.format(value);

const periodName = () => (Periods.has(remembered('period')) ? remembered('period') : '1h');

export class UsageCharts {
    /** @type {Map<string, Chart>} */
    #charts = new Map();
    #growth = new Growth(20);
    #answer;

    /** @param {string} path such as `services/ID` */
    constructor(path) {
        this.path = path;
        this.#answer = new Answer(async () => {
            const history = await read(`api/swarmnet/v1/${path}/usage`, { period: Periods.get(periodName()) });
            return { figures: figuresOf(history), marks: history.Marks?.reverse() };
        }, 'read usage');
    }

    draw() {
        const period = periodName();
        const fresh = period === '1h' ? 10_000 : 60_000;
        /** @type {{figures: Figure[], marks?: Mark[]} | undefined} */
        const history = this.#answer.get(`${period} ${Math.floor(now() / fresh)}`);
        /** @type {(name: string) => object} */
        const button = name =>
            h('button', { 'aria-pressed': String(name === period), onclick: () => remember('period', name) }, name);
        return h(
            'section',
            { key: this.path, class: 'usage-history', 'aria-label': 'Usage history' },
            h(
                'div',
                { class: 'tools' },
                h('div', { role: 'group', 'aria-label': 'Period' }, [...Periods.keys()].map(button)),
                history?.marks && h('span', { class: 'soft', 'aria-hidden': 'true' }, '▼ deployment, ╻ scaling'),
                h('span', { role: 'status', class: 'soft' }, this.#answer.problem),
            ),
            history?.figures.length === 0 && h('p', { class: 'empty' }, 'No usage was recorded in this period.'),
            h(
                'div',
                { class: 'columns' },
                history?.figures.map(figure => this.#chartOf(figure).draw(figure)),
            ),
            history?.marks && this.#changes(history.marks),
        );
    }

    /** @param {Figure} figure */
    #chartOf(figure) {
        const key = [figure.title, ...figure.lines.map(line => line.label)].join();
        const chart = this.#charts.get(key) ?? new Chart(key, figure);
        this.#charts.set(key, chart);
        return chart;
    }

    /** @param {Mark[]} marks */
    #changes(marks) {
        const columns = [
            { title: 'Time', cell: (/** @type {Mark} */ mark) => fullMoment(mark.Time) },
            { title: 'Change', isLong: true, cell: changesOf },
        ];
        const key = (/** @type {Mark} */ mark) => mark.Time;
        return table('Deployments and scaling', columns, marks, key, this.#growth, 'No deployments or scaling.');
    }
}

class Chart {
    /** @type {import('./plot.js').Plot | null} */
    #plot = null;
    #figure;
    #problem = '';
    #announced = '';

    /**
     * @param {string} key
     * @param {Figure} figure
     */
    constructor(key, figure) {
        this.key = key;
        this.#figure = figure;
    }

    /** @param {Figure} figure */
    draw(figure) {
        this.#figure = figure;
        this.#plot?.update(figure);
        const summary = this.#problem || figure.summary;
        const label = `${figure.title} chart. The left and right arrow keys read its values.`;
        return h(
            'figure',
            { key: this.key, class: 'chart' },
            h('figcaption', null, h('b', null, figure.title), h('span', { class: 'soft' }, summary)),
            h('div', { role: 'application', tabindex: 0, 'aria-label': label, attach: this.#attach }),
            h('span', { class: 'unseen', 'aria-live': 'polite' }, this.#announced),
        );
    }

    /** @param {HTMLElement} element */
    #attach = element => {
        const life = new AbortController();
        /** @param {string} text */
        const announce = text => {
            this.#announced = text;
            redraw();
        };
        import('./plot.js')
            .then(async ({ Plot, loadLibrary }) => {
                const uPlot = await loadLibrary();
                if (!life.signal.aborted) this.#plot = new Plot(uPlot, element, this.#figure, announce, life.signal);
            })
            .catch(() => {
                this.#problem = 'The chart cannot be loaded. Reload the page.';
                redraw();
            });
        return () => {
            life.abort();
            this.#plot = null;
        };
    };
}

/** @param {Mark} mark */
function changesOf({ Deployments, Revision, Scalings, FromReplicas, ToReplicas }) {
    return [
        Deployments > 0 && `Deployed revision ${Revision}${Deployments > 1 ? ` (${Deployments} deployments)` : ''}.`,
        Scalings > 0 && `Scaled from ${FromReplicas} to ${ToReplicas}${Scalings > 1 ? ` in ${Scalings} steps` : ''}.`,
    ]
        .filter(Boolean)
        .join(' ');
}

/**
 * @param {any} history the API's response
 * @returns {Figure[]} only those that have data
 */
function figuresOf(history) {
    /** @type {Values} */
    const tasks = history.Tasks;
    const times = tasks.map((_, i) => Date.parse(history.Start) / 1000 + i * history.StepSeconds);
    const marks = /** @type {Mark[]} */ (history.Marks ?? []).flatMap(mark =>
        [true, false]
            .filter(isDeployment => (isDeployment ? mark.Deployments : mark.Scalings) > 0)
            .map(isDeployment => ({ time: Date.parse(mark.Time) / 1000, isDeployment })),
    );
    const isService = Boolean(history.PeakTaskCPU);
    const step = lasting(history.StepSeconds * 1000);
    const used = isService ? 'Used' : 'Whole host';

    /** @type {(label: string, values: Values, colour?: string) => Line} */
    const line = (label, values, colour = '--accent') => ({ label, values, colour });
    /** @type {(values: Values) => Values} */
    const perTask = values =>
        values.map((value, i) => (value !== null && tasks[i] ? value / Math.max(1, tasks[i]) : null));
    /** @type {(label: string, value: number, colour: string, dash: number[]) => Line[]} */
    const level = (label, value, colour, dash) =>
        value > 0 ? [{ label, values: times.map(() => value), colour, dash }] : [];
    /** @type {(name: string, unit: number) => Line[]} */
    const references = (name, unit) => [
        ...level('Reserved now', history.Reserved[name] / unit, '--good', [6, 4]),
        ...level(isService ? 'Limit now' : 'Capacity', history.Limit[name] / unit, '--bad', [2, 3]),
    ];
    /** @type {(title: string, words: (value: number) => string, isBytes: boolean, lines: Line[]) => Figure[]} */
    const figure = (title, words, isBytes, lines) => {
        const known = lines[0].values.filter(value => value !== null);
        if (known.length === 0) return [];
        const average = known.reduce((sum, value) => sum + value) / known.length;
        const [last, max] = [known[known.length - 1], Math.max(...known)];
        // A longer period has longer steps, which flatten the peaks.
        const points = lines[0].values === history.P95Ms ? 'intervals' : 'averages';
        const summary =
            `${lines[0].label}: last ${words(last)}, average ${words(average)}, `
            + `max ${words(max)} (of ${step} ${points})`;
        return [{ title, summary, times, lines, words, isBytes, marks }];
    };

    const [cpu, memory] = [references('NanoCPUs', 1e9), references('MemoryBytes', 1)];
    /** @type {(total: Values, peak: Values) => Line[]} */
    const ofTask = (total, peak) => [line('Mean', perTask(total)), line('Peak', peak, '--warn-fill')];
    return [
        figure('CPU (cores)', plain, false, [line(used, history.CPU), ...(isService ? [] : cpu)]),
        figure('Memory', bytes, true, [line(used, history.Memory), ...(isService ? [] : memory)]),
        isService ? figure('CPU per task', plain, false, [...ofTask(history.CPU, history.PeakTaskCPU), ...cpu]) : [],
        isService
            ? figure('Memory per task', bytes, true, [...ofTask(history.Memory, history.PeakTaskMemory), ...memory])
            : [],
        figure('Network', value => `${bytes(value)}/s`, true, [
            line('In', history.NetworkIn),
            line('Out', history.NetworkOut, '--warn-fill'),
        ]),
        history.Requests.some(Boolean) || history.Errors?.some(Boolean)
            ? figure('Requests per second', plain, false, [
                  line('Requests', history.Requests),
                  ...(history.Errors ? [line('Errors (5xx)', history.Errors, '--bad')] : []),
              ])
            : [],
        history.P95Ms ? figure('Latency', value => `${plain(value)} ms`, false, [line('P95', history.P95Ms)]) : [],
        figure('Tasks', plain, false, [line('Running', tasks)]),
    ].flat();
}

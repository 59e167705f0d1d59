/** HTTP requests between the gateway and services, as a graph and as a table. It polls only while it is visible. */
import { Answer } from './answer.js';
import { Size, edgeOf, layOut } from './callgraph.js';
import { serviceNamed } from './cluster.js';
import { Growth, filterField, table } from './controls.js';
import { serviceFilter, textFilter } from './filter.js';
import { link, remembered } from './route.js';
import { now, read } from './server.js';
import { h, redraw } from './view.js';
import { byName, capital } from './words.js';

/** @typedef {import('./callgraph.js').Rates} Rates */
/** @typedef {import('./callgraph.js').Call} Call */
/** @typedef {import('./callgraph.js').Box} Box */
/** @typedef {{Kind: string, Name: string, Rates: Rates}} Caller */
/** @typedef {{Name: string, Rates: Rates, Callers: Caller[], EjectedTasks: string[]}} ServiceTraffic */

/** Milliseconds between requests. */
const Interval = 4_000;

/** From this share of 5xx responses on, a call is marked as failing. */
const FailingShare = 0.01;

/** Nodes measure only while someone looks. A shorter window has too few requests, unless it has that many. */
const MinSample = { seconds: 10, requests: 100 };

const Measuring = 'measuring…';

/** @type {Record<string, string>} */
const Titles = { '(gateway)': 'Gateway', '(other)': 'Other callers' };

const isService = (/** @type {string} */ id) => !id.startsWith('(');
const titleOf = (/** @type {string} */ id) => (isService(id) ? id : (Titles[id] ?? id));
const nameCell = (/** @type {string} */ id) => (isService(id) ? link(['services', id], null, id) : titleOf(id));

/** Keeps the end, because the services of a stack share their prefix. */
const shorten = (/** @type {string} */ name) => (name.length > 11 ? `…${name.slice(-10)}` : name);

const digits = new Intl.NumberFormat('en', { maximumSignificantDigits: 3 });
const share = (/** @type {Rates} */ rates) => (rates.Requests > 0 ? rates.Errors / rates.Requests : 0);
const percent = (/** @type {Rates} */ rates) => `${Number((share(rates) * 100).toFixed(1))}%`;

/** @param {number | undefined} time in milliseconds */
const latency = time =>
    time === undefined ? '–' : time >= 1000 ? `${digits.format(time / 1000)} s` : `${Number(time.toPrecision(2))} ms`;

/** @param {Call} call */
function summary({ rates, isMeasuring }) {
    if (isMeasuring) return Measuring;
    if (rates.Requests === 0) return 'idle';
    return `${digits.format(rates.Requests)}/s · ${percent(rates)} · ${latency(rates.P95Ms)}`;
}

/** @param {Call} call */
function spoken(call) {
    const { rates, isMeasuring } = call;
    if (isMeasuring || rates.Requests === 0) return summary(call);
    const count = digits.format(rates.Requests);
    return `${count} requests per second, ${percent(rates)} errors, P95 ${latency(rates.P95Ms)}`;
}

/** @param {Call} call */
const styleOf = ({ rates, isMeasuring }) =>
    isMeasuring || rates.Requests === 0 ? 'idle' : share(rates) >= FailingShare ? 'failing' : '';

/** @typedef {{title: string, isNumber?: boolean, cell: (call: Call) => unknown}} Column */

/** @type {(title: string, cell: (rates: Rates) => unknown, placeholder?: string) => Column} */
const figure = (title, cell, placeholder = '–') => ({
    title,
    isNumber: true,
    cell: call => (call.isMeasuring ? placeholder : cell(call.rates)),
});

/** @type {Column[]} */
const Columns = [
    { title: 'Service', cell: call => nameCell(call.to) },
    { title: 'Caller', cell: call => nameCell(call.from) },
    figure('Requests/s', rates => digits.format(rates.Requests), Measuring),
    figure('Errors', rates => h('span', { class: share(rates) >= FailingShare ? 'bad' : null }, percent(rates))),
    figure('P50', rates => latency(rates.P50Ms)),
    figure('P95', rates => latency(rates.P95Ms)),
    figure('P99', rates => latency(rates.P99Ms)),
    figure('Retries/s', rates => digits.format(rates.Retries)),
    figure('Limited/s', rates => digits.format(rates.Limited)),
];

const focusTable = () => document.getElementById('calls')?.focus();

export function trafficView() {
    const growth = new Growth();
    const answer = new Answer(() => read('api/swarmnet/v1/traffic'), 'read usage');
    /** The box under the pointer or with the focus, whose calls stand out. */
    let active = '';

    /** @param {string} id */
    const activate = id => () => {
        active = id;
        redraw();
    };

    function draw() {
        /** @type {{Services: ServiceTraffic[], Warnings: string[], WindowSeconds?: number} | undefined} */
        const traffic = answer.get(document.hidden ? 'hidden' : Math.floor(now() / Interval));
        return h(
            'div',
            null,
            h('h1', { tabindex: -1 }, 'Traffic'),
            h(
                'div',
                { role: 'status' },
                !traffic && answer.problem && h('p', { class: 'why bad' }, answer.problem),
                traffic?.Warnings.map(warning => h('p', { class: 'why warn' }, capital(warning))),
            ),
            traffic
                ? content(traffic.Services, traffic.WindowSeconds)
                : !answer.problem && h('p', { class: 'empty' }, 'Loading…'),
        );
    }

    /**
     * @param {ServiceTraffic[]} services
     * @param {number | undefined} seconds the time that the rates cover
     */
    function content(services, seconds) {
        if (services.length === 0)
            return h('p', { class: 'empty' }, 'Requests appear here once a service has a --domain or an --http-port.');
        const filter = remembered('filter').trim();
        const [fitsService, fitsText] = [serviceFilter(filter), textFilter(filter)];
        const matches = (/** @type {string} */ id) => {
            const service = filter && serviceNamed(id);
            return service ? fitsService(service) : fitsText(titleOf(id));
        };
        const isSmall = (/** @type {Rates} */ rates) =>
            seconds !== undefined && seconds < MinSample.seconds && rates.Requests * seconds < MinSample.requests;
        const period = seconds === undefined ? '' : `, over the last ${Math.round(seconds)} s`;
        const calls = services
            .flatMap(service =>
                service.Callers.map(caller => ({
                    from: caller.Kind === 'service' ? caller.Name : `(${caller.Kind})`,
                    to: service.Name,
                    rates: caller.Rates,
                    isMeasuring: isSmall(caller.Rates),
                })),
            )
            .filter(call => matches(call.from) || matches(call.to))
            .sort((a, b) => byName(a.to, b.to));
        const called = new Set(calls.flatMap(call => [call.from, call.to]));
        const idle = services.map(service => service.Name).filter(name => !called.has(name) && matches(name));
        const ids = [...[...called].sort(byName), ...idle.sort(byName)];
        return [
            h(
                'div',
                { class: 'tools' },
                filterField('web, node:host1'),
                h('span', { class: 'soft' }, `Requests per second · share of 5xx · P95 latency${period}`),
                h('button', { class: 'small', onclick: focusTable }, 'Go to table'),
            ),
            ids.length > 0 && graph(ids, calls, new Map(services.map(service => [service.Name, service]))),
            h('h2', { id: 'calls', class: 'calls-title', tabindex: -1 }, 'Calls'),
            table(
                'Calls',
                Columns,
                calls,
                (/** @type {Call} */ call) => `${call.from} ${call.to}`,
                growth,
                filter ? 'No calls match the filter.' : 'There have been no requests yet.',
            ),
        ];
    }

    /**
     * @param {string[]} ids
     * @param {Call[]} calls
     * @param {Map<string, ServiceTraffic>} services
     */
    function graph(ids, calls, services) {
        const { boxes, width, height } = layOut(ids, calls);
        const edges = [...boxes.values()].flatMap(box =>
            box.calls.map((call, index) => ({
                ...edgeOf(/** @type {Box} */ (boxes.get(call.from)), box, index),
                key: `${call.from} ${call.to}`,
                // Curves that run together cannot be traced, so a label names its caller.
                label: (isService(call.from) ? `${shorten(call.from)}: ` : '') + summary(call),
                kinds: [
                    styleOf(call),
                    boxes.has(active) && active !== call.from && active !== call.to ? 'faded' : '',
                ].join(' '),
            })),
        );
        return h(
            'section',
            { class: 'call-graph', 'aria-label': 'Call graph' },
            h(
                'div',
                { style: { width: `${width}px`, height: `${height}px` } },
                h(
                    'svg',
                    { width, height, 'aria-hidden': 'true' },
                    edges.map(edge => h('path', { key: edge.key, d: edge.path, class: edge.kinds })),
                    edges.map(edge =>
                        h(
                            'text',
                            { key: `label ${edge.key}`, x: edge.x + 4, y: edge.y - 5, class: edge.kinds },
                            edge.label,
                        ),
                    ),
                ),
                h(
                    'ul',
                    null,
                    [...boxes.values()].map(box => node(box, calls, services.get(box.id))),
                ),
            ),
        );
    }

    /**
     * @param {Box} box
     * @param {Call[]} calls
     * @param {ServiceTraffic | undefined} service
     */
    function node(box, calls, service) {
        const ejected = service?.EjectedTasks.length ?? 0;
        const callees = calls.filter(call => call.from === box.id).map(call => call.to);
        const label = [
            titleOf(box.id),
            ejected > 0 && `Ejected tasks: ${service?.EjectedTasks.join(', ')}`,
            ...box.calls.map(call => `From ${titleOf(call.from)}: ${spoken(call)}`),
            callees.length > 0 && `Calls ${callees.join(', ')}`,
        ]
            .filter(Boolean)
            .join('. ');
        const props = {
            'aria-label': label,
            title: label,
            onfocus: activate(box.id),
            onmouseenter: activate(box.id),
            onblur: activate(''),
            onmouseleave: activate(''),
        };
        const text = [h('b', null, titleOf(box.id)), ejected > 0 && h('small', { class: 'bad' }, `${ejected} ejected`)];
        return h(
            'li',
            {
                key: box.id,
                style: { left: `${box.x}px`, top: `${box.y}px`, width: `${Size.box}px`, height: `${box.height}px` },
            },
            isService(box.id)
                ? link(['services', box.id], props, text)
                : h('span', { ...props, role: 'img', tabindex: 0 }, text),
        );
    }

    return { title: 'Traffic', draw };
}

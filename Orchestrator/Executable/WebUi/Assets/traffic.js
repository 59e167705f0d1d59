/** HTTP requests between the gateway and services, as a graph and as a table. It polls only while it is visible. */
import { Answer } from './answer.js';
import { Size, edgeOf, layOut } from './callgraph.js';
import { Growth, filterField, table } from './controls.js';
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

/** @param {Rates} rates */
const summary = rates =>
    rates.Requests > 0 ? `${digits.format(rates.Requests)}/s · ${percent(rates)} · ${latency(rates.P95Ms)}` : 'idle';

/** @param {Rates} rates */
const spoken = rates =>
    rates.Requests > 0
        ? `${digits.format(rates.Requests)} requests per second, ${percent(rates)} errors, P95 ${latency(rates.P95Ms)}`
        : 'idle';

/** @type {{title: string, isNumber?: boolean, cell: (call: Call) => unknown}[]} */
const Columns = [
    { title: 'Service', cell: call => nameCell(call.to) },
    { title: 'Caller', cell: call => nameCell(call.from) },
    { title: 'Requests/s', isNumber: true, cell: call => digits.format(call.rates.Requests) },
    {
        title: 'Errors',
        isNumber: true,
        cell: call => h('span', { class: share(call.rates) >= FailingShare ? 'bad' : null }, percent(call.rates)),
    },
    { title: 'P50', isNumber: true, cell: call => latency(call.rates.P50Ms) },
    { title: 'P95', isNumber: true, cell: call => latency(call.rates.P95Ms) },
    { title: 'P99', isNumber: true, cell: call => latency(call.rates.P99Ms) },
    { title: 'Retries/s', isNumber: true, cell: call => digits.format(call.rates.Retries) },
    { title: 'Limited/s', isNumber: true, cell: call => digits.format(call.rates.Limited) },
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
        /** @type {{Services: ServiceTraffic[], Warnings: string[]} | undefined} */
        const traffic = answer.get(document.hidden ? 'hidden' : Math.floor(now() / Interval));
        return h(
            'div',
            null,
            h('h1', { tabindex: -1 }, 'Traffic'),
            h(
                'div',
                { role: 'status' },
                answer.problem && h('p', { class: 'why bad' }, answer.problem),
                traffic?.Warnings.map(warning => h('p', { class: 'why warn' }, capital(warning))),
            ),
            traffic ? content(traffic.Services) : !answer.problem && h('p', { class: 'empty' }, 'Loading…'),
        );
    }

    /** @param {ServiceTraffic[]} services */
    function content(services) {
        if (services.length === 0)
            return h('p', { class: 'empty' }, 'Requests appear here once a service has a --domain or an --http-port.');
        const filter = remembered('filter').trim().toLowerCase();
        const matches = (/** @type {string} */ id) => titleOf(id).toLowerCase().includes(filter);
        const calls = services
            .flatMap(service =>
                service.Callers.map(caller => ({
                    from: caller.Kind === 'service' ? caller.Name : `(${caller.Kind})`,
                    to: service.Name,
                    rates: caller.Rates,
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
                filterField('service'),
                h('span', { class: 'soft' }, 'Each call shows requests per second · share of 5xx · P95 latency.'),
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
                label: (isService(call.from) ? `${shorten(call.from)}: ` : '') + summary(call.rates),
                kinds: [
                    call.rates.Requests === 0 ? 'idle' : share(call.rates) >= FailingShare ? 'failing' : '',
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
            ...box.calls.map(call => `From ${titleOf(call.from)}: ${spoken(call.rates)}`),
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

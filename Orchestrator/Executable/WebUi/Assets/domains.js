/** The domains of a service, as links with their state. */
import { Answer } from './answer.js';
import { badge } from './controls.js';
import { now, read } from './server.js';
import { h } from './view.js';
import { capital } from './words.js';

/** @typedef {Record<'Host' | 'URL' | 'TLS' | 'Status', string> & {RedirectTo?: string, Message?: string}} Route */
/** @typedef {{ID: string, Version: {Index: number}, Spec: {Labels?: Record<string, string>}}} Service */

/** Milliseconds. Certificates change without a change of the service. */
const Interval = 10_000;

/** Further routes are folded away. */
const Shown = 5;

/** @type {Record<string, string>} */
const Sources = { acme: 'ACME certificate', internal: 'internal CA', secret: 'own certificate', off: 'no TLS' };

/** @type {Record<string, string>} the badge's class for each status that is no failure */
const Kinds = { ready: 'good', idle: 'good', 'certificate pending': 'busy' };

/** @returns {(service: Service) => unknown} */
export function domainList() {
    let id = '';
    const answer = new Answer(() => read('api/swarmnet/v1/routes', { service: id }), 'read route');
    return service => {
        if (!service.Spec.Labels?.['swarmnet.domain']) return null;
        id = service.ID;
        /** @type {Route[]} */
        const routes = answer.get(`${id} ${service.Version.Index} ${Math.floor(now() / Interval)}`) ?? [];
        const sorted = routes.toSorted((a, b) => Number(a.Status === 'ready') - Number(b.Status === 'ready'));
        return h(
            'section',
            { 'aria-label': 'Domains' },
            answer.problem && h('p', { class: 'soft' }, `The domains cannot be shown. ${capital(answer.problem)}`),
            list(sorted.slice(0, Shown)),
            sorted.length > Shown
                && h('details', null, h('summary', null, `${sorted.length - Shown} more`), list(sorted.slice(Shown))),
        );
    };
}

/** @param {Route[]} routes */
const list = routes =>
    h(
        'ul',
        { class: 'plain' },
        routes.map(route =>
            h(
                'li',
                { key: route.URL, class: 'sum' },
                route.Host.startsWith('*')
                    ? route.URL
                    : h('a', { href: route.URL, target: '_blank', rel: 'noopener noreferrer' }, route.URL),
                route.RedirectTo && h('span', { class: 'soft' }, `redirects to ${route.RedirectTo}`),
                h('span', { class: 'soft' }, Sources[route.TLS] ?? route.TLS),
                badge(route.Status, Kinds[route.Status] ?? 'bad'),
                route.Message && h('span', { class: 'soft' }, route.Message),
            ),
        ),
    );

/** Parts that several views are made of. */
import { suggestions } from './filter.js';
import { link, remember, remembered } from './route.js';
import { nodeNameOf } from './states.js';
import { h, redraw } from './view.js';
import { number } from './words.js';

/** A field that the key / leads to. What is in it belongs to the address. */
export function filterField(hint, withSuggestions = false) {
    return h(
        'div',
        { class: 'filter' },
        h('input', {
            id: 'filter',
            type: 'search',
            placeholder: hint,
            'aria-label': `Filter: ${hint}`,
            autocomplete: 'off',
            spellcheck: 'false',
            list: withSuggestions ? 'suggestions' : null,
            value: remembered('filter'),
            oninput: event => remember('filter', event.target.value),
            onkeydown: event => {
                if (event.key !== 'Escape') return;
                if (event.target.value) remember('filter', '');
                else event.target.blur();
                event.preventDefault();
            },
        }),
        h('kbd', { 'aria-hidden': 'true' }, '/'),
        withSuggestions
            && h(
                'datalist',
                { id: 'suggestions' },
                suggestions().map(text => h('option', { value: text })),
            ),
    );
}

export const badge = (text, kind = '') => h('span', { class: `badge ${kind}` }, text);

export function labelBadges(labels) {
    const all = Object.entries(labels ?? {}).map(([key, value]) => badge(`${key}=${value}`));
    return all.length > 0 && h('span', { class: 'labels' }, all);
}

/** Its shape says the same as its colour. */
export const sign = (kind, words) =>
    h('span', { class: 'state' }, h('i', { class: `cell ${kind}`, 'aria-hidden': 'true' }), words);

export const nodeLink = id => (id ? link(['nodes', id], null, nodeNameOf(id)) : '–');

/** How much of a long list is drawn: more when its end comes into view. */
export class Growth {
    constructor(step = 100) {
        this.step = this.limit = step;
    }

    more(all) {
        if (all <= this.limit) return null;
        return h(
            'button',
            {
                class: 'more',
                onclick: () => this.grow(),
                attach: element => {
                    const observer = new IntersectionObserver(
                        seen => seen.some(one => one.isIntersecting) && this.grow(),
                        { rootMargin: '800px' },
                    );
                    observer.observe(element);
                    return () => observer.disconnect();
                },
                key: `more-${this.limit}`,
            },
            `Show more (${number(all - this.limit)} left)`,
        );
    }

    grow() {
        this.limit += this.step;
        redraw();
    }
}

/**
 * @param columns {title, cell(row), isNumber, isLong}; only what is long takes more than one line
 * @param key tells rows apart
 * @param empty what to say when there are none
 */
export function table(label, columns, rows, key, growth, empty) {
    if (rows.length === 0) return h('p', { class: 'empty' }, empty);
    return h(
        'div',
        { class: 'table' },
        h(
            'table',
            { 'aria-label': label },
            h(
                'thead',
                null,
                h(
                    'tr',
                    null,
                    columns.map(column =>
                        h('th', { scope: 'col', class: classOf(column) }, column.title),
                    ),
                ),
            ),
            h(
                'tbody',
                null,
                rows.slice(0, growth.limit).map(row =>
                    h(
                        'tr',
                        { key: key(row) },
                        columns.map(column =>
                            h(
                                'td',
                                { 'data-title': column.title, class: classOf(column) },
                                column.cell(row),
                            ),
                        ),
                    ),
                ),
            ),
        ),
        growth.more(rows.length),
    );
}

const classOf = column => (column.isNumber ? 'number' : column.isLong ? 'long' : null);

/** Names and values; those without a value are left out. */
export const facts = pairs =>
    h(
        'dl',
        { class: 'facts' },
        pairs
            .filter(
                ([, value]) =>
                    value !== undefined && value !== null && value !== '' && value !== false && value?.length !== 0,
            )
            .map(([name, value]) => h('div', { key: name }, h('dt', null, name), h('dd', null, value))),
    );

/** For attach: the last line stays in view, unless somebody reads further up. */
export function stayBelow(element) {
    let below = true;
    element.addEventListener(
        'scroll',
        () => (below = element.scrollHeight - element.scrollTop - element.clientHeight < 20),
    );
    const observer = new MutationObserver(() => {
        if (below) element.scrollTop = element.scrollHeight;
    });
    observer.observe(element, { childList: true, subtree: true });
    return () => observer.disconnect();
}

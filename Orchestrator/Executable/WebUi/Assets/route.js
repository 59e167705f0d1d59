/** Where in the page people are: each view has an address of its own, relative to the page's folder. */
import { scopeQuery } from './scope.js';
import { base } from './signin.js';
import { h, redraw } from './view.js';

/** Called when another view is to be shown. */
let moved = () => {};

/** Parts of the path, and what stands behind the question mark. */
export function here() {
    const path = location.pathname.startsWith(base.pathname) ? location.pathname.slice(base.pathname.length) : '';
    return {
        parts: path.split('/').filter(Boolean).map(decoded),
        query: new URLSearchParams(location.search),
    };
}

/** People may type anything into an address. */
function decoded(part) {
    try {
        return decodeURIComponent(part);
    } catch {
        return part;
    }
}

export const addressOf = (...parts) => base.href + parts.map(encodeURIComponent).join('/') + scopeQuery();

/** @param to parts of the path */
export const link = (to, props, ...children) => h('a', { href: addressOf(...to), ...props }, ...children);

/** Keeps a choice in the address, so that it can be sent to others. */
export function remember(name, value) {
    const address = new URL(location.href);
    if (value) address.searchParams.set(name, value);
    else address.searchParams.delete(name);
    history.replaceState(null, '', address);
    redraw();
}

export const remembered = name => here().query.get(name) ?? '';

export function followLinks(action) {
    moved = action;
    window.addEventListener('popstate', () => moved());
    document.addEventListener('click', event => {
        const anchor = event.target.closest?.('a[href]');
        if (
            !anchor
            || event.defaultPrevented
            || event.button !== 0
            || anchor.target
            || anchor.hasAttribute('download')
            || event.ctrlKey
            || event.metaKey
            || event.shiftKey
            || event.altKey
            || !anchor.href.startsWith(base.href)
        )
            return;
        event.preventDefault();
        if (anchor.href !== location.href) history.pushState(null, '', anchor.href);
        moved();
    });
}

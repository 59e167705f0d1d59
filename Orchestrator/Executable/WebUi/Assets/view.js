/**
 * Draws trees of plain objects into the document, and changes only what differs from the last time. Text stays text:
 * nothing here reads HTML, and styles are set one by one, as the page's content security policy wants it.
 */

/** What is in an element at present, by the element. */
const drawn = new WeakMap();

/** Set as properties, since the attribute of that name only says how they begin. */
const Properties = new Set(['value', 'checked', 'disabled']);

const Shapes = new Set(['svg', 'path', 'text']);

/**
 * An element. Children are elements, text and lists of them; nothing, null and false leave a gap.
 * @param props attributes, handlers (onclick), style as an object; key tells brothers apart; attach(element) is called
 *   once when it is made, and may return what is to be called when it goes
 */
export function h(tag, props, ...children) {
    return { tag, props: props ?? {}, children: flat(children), key: props?.key, node: null };
}

/** Has exactly this in an element. */
export function draw(parent, ...children) {
    const next = flat(children);
    arrange(parent, drawn.get(parent) ?? [], next);
    drawn.set(parent, next);
}

let paint = () => {};
let waits = false;

/** What draws the whole page. */
export function painter(all) {
    paint = all;
}

/** Draws the page anew before the browser shows it next; often asked, once done. */
export function redraw() {
    if (waits) return;
    waits = true;
    requestAnimationFrame(() => {
        waits = false;
        paint();
    });
}

function flat(children, into = []) {
    for (const child of children)
        if (Array.isArray(child)) flat(child, into);
        else if (typeof child === 'object' && child !== null) into.push(child);
        else
            into.push({
                tag: '',
                text: child === undefined || child === null || child === false ? '' : String(child),
            });
    return into;
}

function arrange(parent, old, next) {
    const keyed = new Map();
    const loose = [];
    for (const piece of old)
        if (piece.key === undefined) loose.push(piece);
        else keyed.set(piece.key, piece);
    const gone = new Set(old);
    let place = 0;
    const before = next.map(piece => {
        const found = piece.key === undefined ? loose[place++] : keyed.get(piece.key);
        // Brothers that share a key by mistake get elements of their own.
        return found?.tag === piece.tag && gone.delete(found) ? found : undefined;
    });
    for (const piece of gone) {
        end(piece);
        piece.node.remove();
    }
    let cursor = parent.firstChild;
    next.forEach((piece, i) => {
        const node = before[i] ? change(before[i], piece) : make(piece);
        if (node === cursor) cursor = cursor.nextSibling;
        else parent.insertBefore(node, cursor);
    });
}

function make(piece) {
    if (piece.tag === '') return (piece.node = document.createTextNode(piece.text));
    const node = (piece.node = Shapes.has(piece.tag)
        ? document.createElementNS('http://www.w3.org/2000/svg', piece.tag)
        : document.createElement(piece.tag));
    arrange(node, [], piece.children);
    for (const name in piece.props) set(node, name, piece.props[name], undefined);
    piece.end = piece.props.attach?.(node);
    return node;
}

function change(old, next) {
    const node = (next.node = old.node);
    if (old === next) return node;
    if (next.tag === '') {
        if (old.text !== next.text) node.data = next.text;
        return node;
    }
    next.end = old.end;
    arrange(node, old.children, next.children);
    for (const name in old.props) if (!(name in next.props)) set(node, name, undefined, old.props[name]);
    for (const name in next.props)
        if (Properties.has(name) || next.props[name] !== old.props[name])
            set(node, name, next.props[name], old.props[name]);
    return node;
}

function set(node, name, value, old) {
    if (name === 'key' || name === 'attach') return;
    if (name === 'style') {
        for (const property in old) if (!(property in (value ?? {}))) node.style.removeProperty(property);
        for (const property in value) node.style.setProperty(property, value[property]);
    } else if (name.startsWith('on')) {
        node[name] = value ?? null;
    } else if (Properties.has(name)) {
        const wanted = value ?? (name === 'value' ? '' : false);
        if (node[name] !== wanted) node[name] = wanted;
    } else if (value === undefined || value === null || value === false) {
        node.removeAttribute(name);
    } else {
        node.setAttribute(name, value === true ? '' : value);
    }
}

function end(piece) {
    piece.end?.();
    piece.children?.forEach(end);
}

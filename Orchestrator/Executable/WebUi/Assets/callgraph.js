/** Lays out who calls whom: callers on the left, and one row for each call so that no labels overlap. */

/** @typedef {Record<'Requests' | 'Errors' | 'Retries' | 'Limited', number>} Counts */
/** @typedef {Counts & Partial<Record<'P50Ms' | 'P95Ms' | 'P99Ms', number>>} Rates */

/**
 * The ids of services are their names. Those of the gateway and of other callers are in parentheses.
 * @typedef {{from: string, to: string, rates: Rates, isMeasuring?: boolean}} Call
 */

/** @typedef {{id: string, column: number, x: number, y: number, height: number, calls: Call[]}} Box */

/** In pixels. A lane holds the labels in front of a column, and a bend the curves that lead to them. */
export const Size = { box: 130, lane: 250, bend: 56, row: 22, least: 40, gap: 8 };

/**
 * @param {string[]} ids in the order that breaks ties
 * @param {Call[]} calls between these ids
 * @returns {{boxes: Map<string, Box>, width: number, height: number}}
 */
export function layOut(ids, calls) {
    /** @type {Map<string, Call[]>} */
    const incoming = new Map(ids.map(id => [id, []]));
    for (const call of calls) incoming.get(call.to)?.push(call);
    const columns = columnsOf(ids, incoming);
    /** @type {Map<string, Box>} */
    const boxes = new Map();
    const callerY = (/** @type {Call} */ call) => boxes.get(call.from)?.y ?? Number.MAX_SAFE_INTEGER;
    const wantedY = (/** @type {string} */ id) => Math.min(...(incoming.get(id) ?? []).map(callerY));
    let [width, height] = [0, 0];
    const last = Math.max(0, ...columns.values());
    for (let column = 0; column <= last; column++) {
        const x = column * (Size.box + Size.bend + Size.lane);
        const members = ids
            .filter(id => columns.get(id) === column)
            .map(id => ({ id, wanted: Math.min(wantedY(id), Number.MAX_SAFE_INTEGER) }))
            .sort((a, b) => a.wanted - b.wanted);
        let y = 0;
        for (const { id, wanted } of members) {
            const own = (incoming.get(id) ?? []).toSorted((a, b) => callerY(a) - callerY(b));
            // Beside its first caller where there is room, which keeps the edges short.
            y = wanted < Number.MAX_SAFE_INTEGER ? Math.max(y, wanted) : y;
            const box = { id, column, x, y, height: Math.max(Size.least, own.length * Size.row + 12), calls: own };
            boxes.set(id, box);
            y += box.height + Size.gap;
        }
        [width, height] = [x + Size.box, Math.max(height, y)];
    }
    return { boxes, width, height };
}

/**
 * The longest chain of callers, ignoring the call that closes a cycle. Only a box without callers is in column 0.
 * @param {string[]} ids
 * @param {Map<string, Call[]>} incoming
 */
function columnsOf(ids, incoming) {
    /** @type {Map<string, number>} */
    const columns = new Map();
    /** @type {(id: string) => number} */
    function visit(id) {
        const known = columns.get(id);
        if (known !== undefined) return known;
        columns.set(id, 0);
        const column = Math.max(0, ...(incoming.get(id) ?? []).map(call => visit(call.from) + 1));
        columns.set(id, column);
        return column;
    }
    for (const id of ids) visit(id);
    return columns;
}

/**
 * @param {Box} from
 * @param {Box} to
 * @param {number} index of the call among those of `to`
 * @returns {{path: string, x: number, y: number}} an SVG path with an arrowhead, and the start of its label's line
 */
export function edgeOf(from, to, index) {
    const [startX, startY] = [from.x + Size.box, from.y + Size.least / 2];
    const x = to.x - Size.lane;
    const y = to.y + (to.calls.length === 1 ? Size.least / 2 : (index + 1) * Size.row - 2);
    // An edge that skips a column runs in the gap below its caller's row, instead of through other labels.
    const skips = to.column > from.column + 1;
    const level = from.y + from.height + Size.gap / 2;
    const bend = (/** @type {number[]} */ ...[x1, y1, x2, y2]) =>
        `C${x1 + Size.bend / 2} ${y1} ${x2 - Size.bend / 2} ${y2} ${x2} ${y2}`;
    const route = skips
        ? `${bend(startX, startY, startX + Size.bend, level)}H${x - Size.bend}${bend(x - Size.bend, level, x, y)}`
        : bend(startX, startY, x, y);
    return { path: `M${startX} ${startY}${route}H${to.x - 2}m-6 -4l6 4l-6 4`, x, y };
}

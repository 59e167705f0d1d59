/** Tasks of a service or a node as a list. */
import { ageOf, cluster } from './cluster.js';
import { nodeLink, sign, table } from './controls.js';
import { link } from './route.js';
import { isOver, kindOf, reasonOf, roleOf } from './states.js';
import { h } from './view.js';
import { byName, fullMoment, lasting } from './words.js';

/** @param other what stands beside the task: its node, or its service */
export function taskTable(tasks, growth, other) {
    // What is there first, then history, the newest first.
    const rows = tasks.sort(
        (a, b) => isOver(a) - isOver(b) || (isOver(a) ? b.time - a.time : byName(a.Name, b.Name)),
    );
    return table(
        'Tasks',
        [
            { title: 'Task', cell: task => link(['tasks', task.ID], { class: 'name' }, task.Name) },
            { title: 'State', cell: task => sign(kindOf(task), task.State) },
            ...(rows.some(task => task.Primary !== undefined) ? [{ title: 'Role', cell: roleOf }] : []),
            {
                title: 'Time in state',
                cell: task => h('span', { title: fullMoment(task.Since) }, lasting(ageOf(task))),
            },
            other === 'node'
                ? { title: 'Node', cell: task => nodeLink(task.NodeID) }
                : {
                      title: 'Service',
                      isLong: true,
                      cell: task =>
                          cluster.services.has(task.ServiceID)
                              ? link(
                                    ['services', cluster.services.get(task.ServiceID).Spec.Name],
                                    null,
                                    cluster.services.get(task.ServiceID).Spec.Name,
                                )
                              : 'removed',
                  },
            { title: 'Revision', isNumber: true, cell: task => task.Revision },
            {
                title: 'Message',
                isLong: true,
                cell: task => (kindOf(task) === 'running' || reasonOf(task) === task.State ? '' : reasonOf(task)),
            },
        ],
        rows,
        task => task.ID,
        growth,
        'There are no tasks.',
    );
}

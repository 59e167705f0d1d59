/** Tasks of the namespace, a service or a node as a list. */
import { ageOf, cluster } from './cluster.js';
import { Growth, filterField, nodeLink, sign, table } from './controls.js';
import { taskFilter } from './filter.js';
import { link, remembered } from './route.js';
import { isOver, kindOf, reasonOf, roleOf, stateOfTask } from './states.js';
import { h } from './view.js';
import { byName, fullMoment, lasting } from './words.js';

export function tasksView() {
    const growth = new Growth();
    return {
        title: 'Tasks',
        draw() {
            const rows = [...cluster.tasks.values()].filter(taskFilter(remembered('filter')));
            return h(
                'div',
                null,
                h('h1', { tabindex: -1 }, 'Tasks'),
                h('div', { class: 'tools' }, filterField('web, node:host1, state:failed', true)),
                taskTable(rows, growth, 'node', cluster.tasks.size > 0 ? 'No tasks match the filter.' : undefined),
            );
        },
    };
}

/** @param other what stands beside the task: its node, or its service */
export function taskTable(tasks, growth, other, empty = 'There are no tasks.') {
    // What is there first, then history, the newest first.
    const rows = tasks.sort(
        (a, b) => isOver(a) - isOver(b) || (isOver(a) ? b.time - a.time : byName(a.Name, b.Name)),
    );
    return table(
        'Tasks',
        [
            { title: 'Task', cell: task => link(['tasks', task.ID], { class: 'name' }, task.Name) },
            { title: 'State', cell: task => sign(kindOf(task), stateOfTask(task)) },
            ...(rows.some(task => task.Primary !== undefined) ? [{ title: 'Role', cell: roleOf }] : []),
            {
                title: 'Time in state',
                cell: task =>
                    stateOfTask(task) === task.State
                    && h('span', { title: fullMoment(task.Since) }, lasting(ageOf(task))),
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
        empty,
    );
}

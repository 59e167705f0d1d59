using Orchestrator.Control.Nodes;
using Orchestrator.Control.Services;
using Orchestrator.Manager.Api.Common;

namespace Orchestrator.Manager.Api.Services;

internal static class RevisionMapper
{
    /// <summary>Oldest first.</summary>
    public static IReadOnlyList<RevisionDto> ToDto(StateSnapshot state, Service service, bool showsValues)
    {
        var all = state.RevisionsOf(service.Id).ToArray();
        var running = state.TasksOf(service.Id).Values
            .Where(task => task.Status.State == TaskState.Running && !NodeEviction.IsNodeLost(state, task))
            .CountBy(task => task.Revision).ToDictionary();
        return
        [
            .. all.Select((revision, index) => new RevisionDto
            {
                Number = revision.Number,
                CreatedAt = revision.Meta.CreatedAt,
                Current = revision.Number == service.Revision,
                MadeBy = Wire.OrNull(revision.Author),
                Image = revision.Spec.Template.Container.Image,
                Running = RunningTasks(revision.Number),
                Changes = index == 0 ? null : Differences(state, all[index - 1], revision, showsValues),
            }),
        ];

        // The tasks of the current template count towards the current revision, even if an earlier one created them.
        int RunningTasks(ulong number)
        {
            if (number == service.Revision)
                return running.GetValueOrDefault(service.TemplateRevision);
            return number == service.TemplateRevision ? 0 : running.GetValueOrDefault(number);
        }
    }

    /// <param name="state">contains <paramref name="next"/> and the unchanged tasks</param>
    public static ServiceChangeDto ToDto(
        StateSnapshot state, Service old, Service next, IReadOnlyList<string>? warnings, bool showsValues = false)
    {
        var upToDate = new UpToDate(state, next);
        var tasks = state.ActiveTasksOf(old.Id).Where(task => !task.Status.State.IsTerminal()).ToArray();
        return new ServiceChangeDto
        {
            Changes = ReferenceEquals(old.Spec, next.Spec)
                ? []
                : Differences(
                    state, state.Revision(old.Id, old.Revision)!, state.Revision(next.Id, next.Revision)!, showsValues),
            Defaults = DefaultsMapper.Of(state, next),
            Tasks = tasks.Length,
            Replaced = next.Spec.Mode.IsJob ? 0 : tasks.Count(task => !upToDate.Includes(task)),
            RunsAgain = next.Job?.LastRun > old.Job?.LastRun,
            Warnings = warnings,
        };
    }

    /// <summary>Stating the usual grace period is a change if another default has applied.</summary>
    private static IReadOnlyList<SpecChangeDto> Differences(
        StateSnapshot state, ServiceRevision before, ServiceRevision after, bool showsValues) =>
        SpecDifferences.Between(
            state, SpecDefaults.WithStopGrace(before.Spec, RevisionDefaults.Of(before)),
            SpecDefaults.WithStopGrace(after.Spec, RevisionDefaults.Of(after)), showsValues);
}

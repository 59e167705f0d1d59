using Orchestrator.Contracts;
using Orchestrator.Control.Services;
using Orchestrator.Control.Store;
using Orchestrator.Manager.Api.Common;

namespace Orchestrator.Manager.Api.Services;

internal static class RevisionMapper
{
    /// <summary>Oldest first.</summary>
    public static IReadOnlyList<RevisionDto> Write(StateSnapshot state, Service service)
    {
        var all = state.RevisionsOf(service.Id).ToArray();
        var running = state.TasksOf(service.Id).Values.Where(task => task.Status.State == TaskState.Running)
            .CountBy(task => task.Revision).ToDictionary();
        return
        [
            .. all.Select((revision, at) => new RevisionDto
            {
                Number = revision.Number,
                CreatedAt = revision.Meta.CreatedAt,
                Current = revision.Number == service.Revision,
                MadeBy = Wire.OrNull(revision.MadeBy),
                Image = revision.Spec.Template.Container.Image,
                Running = revision.Number == service.Revision ? running.GetValueOrDefault(service.TemplateRevision)
                    : revision.Number == service.TemplateRevision ? 0
                    : running.GetValueOrDefault(revision.Number),
                Changes = at == 0 ? null : SpecDifferences.Between(state, all[at - 1].Spec, revision.Spec),
            }),
        ];
    }

    /// <param name="state">contains <paramref name="next"/> and the unchanged tasks</param>
    public static ServiceChangeDto Write(
        StateSnapshot state, Service old, Service next, IReadOnlyList<string>? warnings)
    {
        var upToDate = new UpToDate(state, next);
        var tasks = state.TasksOf(old.Id).Values
            .Where(task => task.Desired <= TaskState.Complete && !task.Status.State.IsTerminal()).ToArray();
        return new ServiceChangeDto
        {
            Changes = ReferenceEquals(old.Spec, next.Spec) ? [] : SpecDifferences.Between(state, old.Spec, next.Spec),
            Tasks = tasks.Length,
            Replaced = next.Spec.Mode.IsJob ? 0 : tasks.Count(task => !upToDate.Is(task)),
            RunsAgain = next.Job?.LastRun > old.Job?.LastRun,
            Warnings = warnings,
        };
    }
}

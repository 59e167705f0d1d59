using Orchestrator.Control.Scheduling;
using Orchestrator.Control.Store;

namespace Orchestrator.Control.Services;

/// <summary>
/// Which tasks may go on after their service got another template: those that would run just the same, where the new
/// constraints want them too. When to restart is asked of the service as it is now.
/// </summary>
internal sealed class UpToDate(StateSnapshot state, Service service)
{
    private readonly Dictionary<ulong, bool> _runAlike = [];

    public bool Is(ServiceTask task) => task.Revision == service.TemplateRevision
        || (RunsAlike(task) && (task.Status.State.IsTerminal() || (task.NodeId is { } id && state.Node(id) is { } node
            && PlacementFit.Allows(node, service.Spec))));

    /// <summary>
    /// What its own template asks of the node does not count any more: the service asks for less now.
    /// </summary>
    public static bool MayStay(StateSnapshot state, ServiceTask task, Node node) =>
        state.Service(task.ServiceId) is { } service && service.TemplateRevision != task.Revision
        && new UpToDate(state, service).RunsAlike(task) && PlacementFit.Allows(node, service.Spec);

    private bool RunsAlike(ServiceTask task)
    {
        if (!_runAlike.TryGetValue(task.Revision, out var runsAlike))
            _runAlike.Add(task.Revision, runsAlike = state.Revision(service.Id, service.TemplateRevision) is { } newest
                && TemplateIdentity.RunAlike(state.SpecOf(task), newest.Spec));
        return runsAlike;
    }
}

using Orchestrator.Control.Scheduling;

namespace Orchestrator.Control.Services;

/// <summary>
/// Decides which tasks can keep running after a template change: those that would run identically and whose node meets
/// the new constraints. The restart policy is always read from the current spec, and after the update, so are the
/// constraints.
/// </summary>
public sealed class UpToDate(StateSnapshot state, Service service)
{
    private readonly Dictionary<ulong, bool?> _isEquivalentByRevision = [];

    public bool Includes(ServiceTask task) => RunsTemplate(task) || IsKeptByOnDelete(task);

    /// <summary>Unlike <see cref="Includes"/>, false for an old task kept by Kubernetes' OnDelete strategy.</summary>
    public bool RunsTemplate(ServiceTask task) => task.Revision == service.TemplateRevision
        || (IsEquivalent(task) && (task.Status.State.IsTerminal() || IsOnAllowedNode(task) || HasNodeChanged(task)));

    /// <summary>The spec whose constraints apply to the task: the service's, if a finished update has kept the task.
    /// </summary>
    public static ServiceSpec PlacementOf(StateSnapshot state, ServiceTask task) =>
        state.Service(task.ServiceId) is { } service && new UpToDate(state, service).IsAdopted(task)
            ? service.Spec
            : state.SpecOf(task);

    /// <summary>Whether an old task may stay on a node that violates the task's constraints. It may if the current
    /// spec is otherwise equivalent and allows that node.</summary>
    public static bool MayStay(StateSnapshot state, ServiceTask task, Node node) =>
        state.Service(task.ServiceId) is { } service && service.TemplateRevision != task.Revision
        && new UpToDate(state, service).IsEquivalent(task) && NodeEligibility.Allows(node, service.Spec);

    private bool IsOnAllowedNode(ServiceTask task) =>
        state.Node(task.NodeId) is { } node && NodeEligibility.Allows(node, service.Spec);

    /// <summary>The task's node has since ceased to meet the constraints. That causes a move, not an update.</summary>
    private bool HasNodeChanged(ServiceTask task) =>
        IsAdopted(task) && state.Node(task.NodeId) is { } node && !NodeEligibility.MeetsConstraints(node, service.Spec);

    /// <summary>Whether a finished update has kept this replica of an older revision, as it runs identically.</summary>
    private bool IsAdopted(ServiceTask task) => task.Revision != service.TemplateRevision
        && task is { Run: 0, PinnedNode: null, Status.State: TaskState.Running }
        && !IsTemplateUpdateUnfinished && !WorkloadUpdates.IsOnDelete(service.Spec) && IsEquivalent(task);

    private bool IsTemplateUpdateUnfinished =>
        service.UpdateStatus is { IsInProgress: true } or { IsPaused: true } && service.UpdateChangesTemplate();

    /// <summary>With the strategy OnDelete, only a forced update replaces pods.</summary>
    private bool IsKeptByOnDelete(ServiceTask task) => WorkloadUpdates.IsOnDelete(service.Spec)
        && state.SpecOf(task).Template.ForceUpdate >= service.Spec.Template.ForceUpdate;

    private bool IsEquivalent(ServiceTask task) => _isEquivalentByRevision.Entry(task.Revision) ??=
        state.Revision(service.Id, service.TemplateRevision) is { } newest
        && RunIdentically(state.SpecOf(task), newest.Spec);

    private bool RunIdentically(ServiceSpec old, ServiceSpec newest) =>
        TemplateIdentity.AreEquivalent(old, newest) && Attachments(old).SequenceEqual(Attachments(newest));

    /// <summary>The network settings that cannot change in an existing container: its overlay networks (publishing a
    /// port can add ingress), and its other networks with their aliases.</summary>
    private IEnumerable<string> Attachments(ServiceSpec spec) => spec.Template.Networks
        .Where(attachment => state.Network(new NetworkId(attachment.Network))?.Spec.Driver != NetworkSpec.Overlay)
        .SelectMany(attachment => attachment.Aliases.Prepend(attachment.Network))
        .Concat(state.NetworksOf(spec).Select(network => network.Id.Value));
}

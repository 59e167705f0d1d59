using Orchestrator.Control.Safety;
using Orchestrator.Control.Store;
using Orchestrator.Core.Options;
using Orchestrator.Core.Primitives.Templates;
using Orchestrator.Core.Templating;

namespace Orchestrator.Control.Volumes;

/// <summary>Decides whether a node's copy of a volume is <see cref="InUse"/>, and must not be deleted. Pure.</summary>
/// <remarks>An active copy is in use if a task or service needs it. A bound copy serves all tasks, like a bound
/// PersistentVolume, and other active copies serve individual replicas. A stale copy has been replaced by another one,
/// and is protected only while it may have the newest available data.</remarks>
public sealed class VolumeReferences(StateSnapshot state, (Service Service, ServiceSpec Spec)[] specs)
{
    private readonly Dictionary<NodeId, ILookup<string, Service>> _servicesByNode = [];

    private VolumeUsers Users => field ??= new(state);

    /// <summary>The services that mount each volume name, with templates expanded for each slot.</summary>
    private ILookup<string, Service> ServicesByVolume => field ??= (
        from use in specs
        where use.Spec.Template.HasMounts()
        from slot in use.Spec.Template.AllMounts().Any(VolumeMounts.IsPerSlot) ? SlotsOf(use.Service) : [1]
        from mount in VolumeMounts.Of(use.Spec, use.Service.Id, slot)
        select (mount.Name, use.Service)).DistinctBy(use => (use.Name, use.Service.Id))
        .ToLookup(use => use.Name, use => use.Service);

    /// <summary>The slots that have data, by qualified service name. Parsed from names such as <c>db.1</c>.</summary>
    private ILookup<string, int> RecordedSlots => field ??= (
        from copy in state.Volumes.Values
        from slot in copy.Slots
        let dot = slot.LastIndexOf('.')
        select (Service: Namespaces.Qualify(copy.Namespace, slot[..dot]),
            Number: int.TryParse(slot.AsSpan(dot + 1), out var number) ? number : 1))
        .ToLookup(slot => slot.Service, slot => slot.Number);

    /// <summary>The services whose tasks would start on this copy.</summary>
    public IEnumerable<Service> ServicesOf(Volume copy) => copy.IsActive
        ? ServicesByVolume[copy.Name].Where(service => copy.IsBound || NeedsPerNodeCopy(service, copy))
        : [];

    /// <returns>why the copy must not be deleted; null if it may be deleted</returns>
    public string? RejectionFor(Volume copy)
    {
        if (VolumeLocks.ReasonOf(copy) is { } lockReason)
            return $"{lockReason}: wait until that has finished, or cancel it";
        if (copy is { IsStale: true, IsIncomplete: false }) // it was replaced, but still has usable data
            return RejectionIfMayBeNewest(copy.Name, mayBeNewerThanState: false);
        var user = Users.UsersOf(copy).Select(task => $"task {state.NameOf(task)}").Min(StringComparer.Ordinal)
            ?? ServicesOf(copy).Select(service => $"service {service.Spec.Name}").FirstOrDefault();
        return user is null ? null : $"volume {copy.DisplayName} is in use by {user}: remove the service first; or, to "
            + $"start empty, scale it to 0 and run swarmnet volume reset {EngineNames.Arguments(copy.Name)}";
    }

    /// <summary>Checks a deletion through the Docker API, which identifies a volume by its Docker name.</summary>
    /// <inheritdoc cref="RejectionFor(Volume)"/>
    public string? RejectionFor(Node node, string engineName)
    {
        if (PendingReports.IsReportPending(node)) // the node has not listed its volumes since a cluster restore
            return PendingReports.WaitMessage(node);
        var stored = state.VolumesOn(node.Id).FirstOrDefault(copy => copy.EngineName == engineName);
        var isActiveOrLocked = stored is { IsActive: true } or { Lock: not null };
        return isActiveOrLocked ? RejectionFor(stored!) : RejectionFromInventory(node, engineName, stored);
    }

    /// <summary>Checks a Docker volume that the cluster state lists as inactive, or not at all. Its data may be newer
    /// than the state if the node reports an unknown copy, or that this copy has become active since.</summary>
    private string? RejectionFromInventory(Node node, string engineName, Volume? stored)
    {
        var reported = node.Description.Volumes?.Find(engineName);
        var name = stored?.Name ?? reported?.CopyOf ?? engineName; // the volume's name, without a copy's ID suffix
        var isManaged = reported is { Id.Length: > 0 } or { Identity: not null };
        var mayBeNewerThanState = stored is null ? isManaged : VolumeReference.To(stored).HasBecomeCurrent(reported);
        if (CopiesOf(name).Any())
            return RejectionIfMayBeNewest(name, mayBeNewerThanState);
        return ServicesByVolume[name].Concat(ServicesByVolumeOn(node)[name]).FirstOrDefault() is { } service
            ? $"volume {EngineNames.DisplayName(name)} is in use by service {service.Spec.Name}: "
                + "remove the service first"
            : null;
    }

    /// <summary>Protects an inactive copy while the active one is unavailable: it may have the only data.</summary>
    /// <param name="mayBeNewerThanState">true if the state may be outdated, as after a cluster restore</param>
    private string? RejectionIfMayBeNewest(string name, bool mayBeNewerThanState)
    {
        var mayBeNewest = mayBeNewerThanState || CopiesOf(name).Any(copy => copy.IsActive && IsUnavailable(copy));
        return mayBeNewest && ServicesByVolume[name].FirstOrDefault() is { } service
            ? $"volume {EngineNames.DisplayName(name)} is in use by service {service.Spec.Name}, and this copy may "
                + "have its newest available data: see swarmnet doctor"
            : null;
    }

    private IEnumerable<Volume> CopiesOf(string name) => state.Volumes.StartingWith($"{name}/").Select(r => r.Value);

    private bool IsUnavailable(Volume copy) =>
        state.Node(copy.NodeId) is not { IsReady: true } node || PendingReports.IsReportPending(node)
        || Users.IsMissing(copy);

    /// <summary>The slots whose data is needed. A service that is scaled to 0 needs all slots that have data.</summary>
    private IEnumerable<int> SlotsOf(Service service)
    {
        var mode = service.Spec.Mode;
        if (mode.IsGlobal)
            return [0];
        var count = mode.IsJob ? Math.Max(1, mode.TotalCompletions) : AutoscaleOptions.MaxConcurrency(service.Spec);
        return count > 0 ? Enumerable.Range(1, (int)count) : RecordedSlots[service.UniqueName!].Union([1]);
    }

    private bool NeedsPerNodeCopy(Service service, Volume copy)
    {
        if (!service.Spec.Mode.IsGlobal)
            return SlotsOf(service).Any(slot => copy.Slots.Contains($"{service.Spec.Name}.{slot}"));
        // A global service needs each node's copy, unless it skips a schedulable node because of its constraints.
        return state.Node(copy.NodeId) is { } node && (!node.IsSchedulable || service.Spec.Mode.IsJob
            || state.TasksOf(service.Id).Values.Any(task => task.PinnedNode == node.Id
                && task.Desired <= TaskState.Complete));
    }

    /// <summary>The services by volume name, for name templates that depend on the node or task. Such volumes have no
    /// record in the cluster state.</summary>
    private ILookup<string, Service> ServicesByVolumeOn(Node node)
    {
        if (_servicesByNode.TryGetValue(node.Id, out var cached))
            return cached;
        var uses =
            from use in specs
            from mount in SpecReferences.VolumesOf(use.Spec)
            where !VolumeMounts.IsNamed(mount)
            from slot in VolumeMounts.IsPerSlot(mount) ? SlotsOf(use.Service) : [1]
            let task = new ServiceTask { Id = new("next"), ServiceId = use.Service.Id, Revision = 0, Slot = slot }
            select (Name: NameOf(mount, TemplateContext.Of(task, use.Spec, node)), use.Service);
        return _servicesByNode[node.Id] = uses.ToLookup(use => use.Name, use => use.Service);
    }

    private static string NameOf(Mount mount, TemplateContext context)
    {
        try
        {
            return EngineNames.Of(context.Namespace, TemplateExpander.Expand(mount.Source, context));
        }
        catch (TemplateException)
        {
            return ""; // no task can mount it
        }
    }
}

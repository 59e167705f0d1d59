using Orchestrator.Control.Safety;
using Orchestrator.Control.Volumes.Paths;

namespace Orchestrator.Control.Volumes;

/// <summary>Decides whether a node's copy of a volume is in use, and so must not be deleted. Pure.</summary>
/// <remarks>A copy is in use in these cases:
/// 1. A backup, restore or move has locked it.
/// 2. It is active, which means that tasks may mount it, and a task or service needs it.
/// 3. It was replaced (stale) or has no record, but may have the newest available data of a service's volume.</remarks>
/// <param name="specs">the specs from which tasks may start, from <see cref="InUse"/></param>
public sealed class VolumeReferences(StateSnapshot state, (Service Service, ServiceSpec Spec)[] specs)
{
    private readonly MountingServices _services = new(state, specs);
    private readonly VolumeUsers _users = new(state);

    /// <summary>The services whose tasks would start on this copy.</summary>
    public IEnumerable<Service> ServicesOf(Volume copy) =>
        copy.IsActive ? _services.Of(copy.Name).Where(service => _services.Needs(service, copy)) : [];

    public bool IsMountedByAnyService(string name) => _services.Of(name).Any();

    /// <returns>why the copy must not be deleted; null if it may be deleted</returns>
    public string? RejectionFor(Volume copy)
    {
        if (VolumeLocks.ReasonOf(copy) is { } lockReason)
            return $"{lockReason}: wait until that has finished, or cancel it";
        if (copy is { IsFolder: true, IsActive: true } && !NestedPaths.MustMove(state, copy))
            return null; // only its record ends
        if (copy is { IsStale: true, IsIncomplete: false }) // it was replaced, but still has usable data
            return RejectionIfMayBeNewest(copy.Name, mayBeNewerThanState: false);
        var user = _users.UsersOf(copy).Select(task => $"task {state.NameOf(task)}").Min(StringComparer.Ordinal)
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
        if (state.CopiesOf(name).Any())
            return RejectionIfMayBeNewest(name, mayBeNewerThanState);
        return _services.Of(name).Concat(_services.OfNodeSpecific(name, node)).FirstOrDefault() is { } service
            ? $"volume {EngineNames.DisplayName(name)} is in use by service {service.Spec.Name}: "
                + "remove the service first"
            : null;
    }

    /// <summary>Protects an inactive copy while the active one is unavailable: it may have the only data.</summary>
    /// <param name="mayBeNewerThanState">true if the state may be outdated, as after a cluster restore</param>
    private string? RejectionIfMayBeNewest(string name, bool mayBeNewerThanState)
    {
        var mayBeNewest = mayBeNewerThanState || state.CopiesOf(name).Any(copy => copy.IsActive && IsUnavailable(copy));
        return mayBeNewest && _services.Of(name).FirstOrDefault() is { } service
            ? $"volume {EngineNames.DisplayName(name)} is in use by service {service.Spec.Name}, and this copy may "
                + "have its newest available data: see swarmnet doctor"
            : null;
    }

    private bool IsUnavailable(Volume copy) =>
        state.Node(copy.NodeId) is not { IsReady: true } node || PendingReports.IsReportPending(node)
        || _users.IsMissing(copy);
}

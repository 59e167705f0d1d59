using Orchestrator.Control.Scheduling;

namespace Orchestrator.Control.Volumes;

/// <summary>Pins the services of one deployment to the nodes that have the files of their bind mounts (paths),
/// like a required node affinity. For each service, the first matching rule applies:
/// 1. It needs no pin if it has volume failover, and cannot have one if its replicas need several nodes.
/// 2. It needs no pin if its group can spread, because all eligible nodes have its absolute paths.
/// 3. It keeps its stored pin, if that pin is still valid.
/// 4. It stays unpinned, if it has already run without a pin.
/// 5. It gets a new pin, on the node that <see cref="PinChooser"/> finds.</summary>
/// <remarks>Services that share paths, volumes or a network stack form a group. A member without paths is pinned only
/// so that it starts on its group's node. A pin is unconfirmed until a task runs there or a user picks the node. A
/// <see cref="PlacementRecord"/> stores a service's pin and the nodes where it last ran. Pure; single use.</remarks>
/// <param name="state">the view of the stack's namespace</param>
/// <param name="origin">the node that has the Compose project's folder, or is most likely to have it</param>
/// <param name="isLocal">the client runs on that node, so the folder is known to be there</param>
public sealed class HostPathPinner(StateSnapshot state, Node origin, bool isLocal, DateTimeOffset now)
{
    private const int MaxFormerPaths = 50; // a pin keeps paths that are no longer mounted, for rollbacks

    private readonly SortedDictionary<string, PlacementRecord> _newRecords = new(StringComparer.Ordinal);

    public List<string> Warnings => Warner.Messages;

    public IEnumerable<PlacementRecord> Records => _newRecords.Values;

    private PinChooser Chooser => field ??= new(state, origin, isLocal, _newRecords);

    private PinWarnings Warner => field ??= new(state, _newRecords);

    /// <summary>Copies an existing pin to a new service that mounts the pinned path by its absolute name.</summary>
    public static IEnumerable<Change> Inherit(StateSnapshot state, ServiceSpec spec, DateTimeOffset now)
    {
        if (state.Placements.IsEmpty || !HostPathPins.HostPathsOf(spec).Any() || IsPinned(state, spec))
            return [];
        var service = new ServicePaths(spec, HostPathPins.HostPathsOf(spec));
        var pin = HostPathPins.RecordsIn(state, spec.Namespace).Select(record => record.Pin!)
            .Where(item => item.IsConfirmed && item.Paths.Any(service.Overlaps))
            .FirstOrDefault(item => PinChooser.MayRunOn(state, item, service));
        if (pin is null || service.AllowsFailover || service.NeedsSeveralNodes)
            return [];
        pin = pin with { Paths = service.Paths.RemoveAll(path => !pin.Overlaps(path.Source)) };
        return PlacementRecords.Changes(state, [PlacementRecords.RecordOf(state, spec, now) with { Pin = pin }], now);
    }

    public IEnumerable<Change> PinPaths(IReadOnlyList<ServicePaths> services)
    {
        var withoutFailover = services.Where(service => !service.AllowsFailover).ToList();
        foreach (var service in withoutFailover.Where(service => service.NeedsSeveralNodes))
            Warner.AddForUnpinnable(service);
        foreach (var group in ServicePaths.Groups(withoutFailover.Where(service => !service.NeedsSeveralNodes)))
            if (group.TrueForAll(CanSpread) && group.Exists(Writes))
                group.ForEach(Warner.AddForSpread);
            else
                PinGroup(group);
        return PlacementRecords.Changes(state, _newRecords.Values, now);
    }

    /// <summary>The service has a stored pin, and the spec mounts at least one of the pin's paths.</summary>
    private static bool IsPinned(StateSnapshot state, ServiceSpec spec) => HostPathPins.Of(state, spec) is not null;

    private static bool Writes(ServicePaths service) => service.Paths.Any(path => path.IsWritable);

    /// <summary>Several replicas with a path that all their nodes have, such as a log folder, expect to use each node's
    /// own files. A single writer expects to find its data again, and so keeps its whole group on one node.</summary>
    private bool CanSpread(ServicePaths service)
    {
        if (service.Paths.IsEmpty)
            return true;
        var nodes = state.Nodes.Values
            .Where(node => node.IsSchedulable && NodeEligibility.RejectionOf(node, service.Spec) is null).ToList();
        if (nodes.Count == 0 || !nodes.TrueForAll(service.ExistOn))
            return false;
        if (IsPinned(state, service.Spec) || Chooser.OthersOnSamePaths(service).Any())
            return false;
        return !Writes(service) || (nodes.Count > 1 && AutoscaleOptions.MaxConcurrency(service.Spec) > 1);
    }

    private void PinGroup(List<ServicePaths> group)
    {
        List<ServicePaths> needingPin = [];
        foreach (var service in group)
            if (HostPathPins.StoredFor(state, service.Spec) is { } stored && IsStillValid(stored, service))
                KeepPin(service, stored);
            else if (NeedsNewPin(service))
                needingPin.Add(service);
        foreach (var service in needingPin) // an earlier guess must not attract the others
            _newRecords[service.Key] = PlacementRecords.RecordOf(state, service.Spec, now) with { Pin = null };
        // Services with paths choose first, beginning with those that the fewest nodes suit. The others join them.
        foreach (var service in needingPin.OrderBy(item => item.Paths.IsEmpty).ThenBy(Chooser.CountEligibleNodes))
        {
            var pin = Chooser.Choose(service, group) with { Paths = service.Paths };
            RecordPin(service, pin);
            if (!service.Paths.IsEmpty)
                Warner.AddForNewPin(service, pin, Chooser.OthersOnSamePaths(service));
        }
    }

    private bool IsStillValid(HostPathPin pin, ServicePaths service)
    {
        if (service.Paths.IsEmpty || pin.Paths.IsEmpty)
            return false;
        var serviceExists = state.ServiceNamed(service.Spec.Name) is not null;
        if (!pin.IsConfirmed && service.IsUnplaced) // the client has just pinned its project paths
            return service.Paths.Any(path => path.Name.Length > 0);
        if (!pin.IsConfirmed) // the node is only a guess so far
            return serviceExists && PinChooser.MayRunOn(state, pin, service);
        // A confirmed pin stays even if the spec no longer allows its node, because the files are there. A removed
        // service that is deployed again gets its pin back if it mounts one of the same paths. A path's Source is
        // absolute. Its Name is relative to the project folder, so it also matches in another checkout.
        return serviceExists || IsPinned(state, service.Spec)
            || pin.Paths.Any(old => old.Name.Length > 0 && service.Paths.Any(path => path.Name == old.Name));
    }

    private void KeepPin(ServicePaths service, HostPathPin pin)
    {
        var formerPaths = pin.Paths.ExceptBy(service.Paths.Select(path => path.Source), path => path.Source);
        RecordPin(service, pin with { Paths = [.. service.Paths, .. formerPaths.Take(MaxFormerPaths)] });
        Warner.AddForKeptPin(service, pin);
    }

    private bool NeedsNewPin(ServicePaths service)
    {
        if (Chooser.NodesWithUnpinnedData(service).Count() > 1)
            return false; // its data is already on several nodes
        var deployed = service.IsUnplaced ? null : state.ServiceNamed(service.Spec.Name)?.Spec;
        if (!service.Paths.IsEmpty)
            return deployed is null || service.AbsolutePaths.Any() || !RunsUnpinnedWithSameMounts(deployed, service);
        // A pin without paths only affects the first start. It must not replace a confirmed pin, which the service
        // keeps in case it mounts those paths again.
        return deployed is null && HostPathPins.StoredFor(state, service.Spec) is not { IsConfirmed: true };
    }

    /// <summary>A service that already runs unpinned with these mounts gets no pin: its data may be anywhere.</summary>
    private bool RunsUnpinnedWithSameMounts(ServiceSpec deployed, ServicePaths service)
    {
        if (ServiceOptions.VolumeFailover.Of(deployed) || IsPinned(state, deployed))
            return false;
        var targets = service.Spec.Template.AllMounts()
            .Where(mount => service.Paths.Any(path => path.Source == MountPaths.HostPathOf(mount)))
            .Select(mount => mount.Target).ToHashSet();
        return HostPathPins.HostPathsOf(deployed).Any(service.Overlaps)
            || deployed.Template.AllMounts().Any(item => item.Type == MountType.Bind && targets.Contains(item.Target));
    }

    private void RecordPin(ServicePaths service, HostPathPin pin) =>
        _newRecords[service.Key] = PlacementRecords.RecordOf(state, service.Spec, now) with { Pin = pin };
}

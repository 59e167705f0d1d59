using Orchestrator.Control.Volumes.Paths;
using Orchestrator.Core.Templating;

namespace Orchestrator.Control.Volumes;

/// <summary>Finds the services whose specs mount a volume, whether or not they have tasks. A name template, such as
/// <c>data-{{.Task.Slot}}</c>, is expanded for each slot (replica number) whose data is needed. Pure.</summary>
internal sealed class MountingServices(StateSnapshot state, (Service Service, ServiceSpec Spec)[] specs)
{
    private readonly Dictionary<NodeId, ILookup<string, Service>> _byNodeAndVolume = [];

    private ILookup<string, Service> ByVolume => field ??= (
        from use in specs
        where state.HasMounts(use.Spec)
        let isPerSlot = use.Spec.Template.AllMounts().Any(VolumeMounts.IsPerSlot)
            || KeptVolumes.Of(state, use.Spec).Any()
        from slot in isPerSlot ? SlotsOf(use.Service) : [1]
        from mount in VolumeMounts.WithPaths(state, use.Spec, use.Service.Id, slot)
        select (mount.Name, use.Service)).DistinctBy(use => (use.Name, use.Service.Id))
        .ToLookup(use => use.Name, use => use.Service);

    /// <summary>The slots that have data, by qualified service name. Parsed from names such as <c>db.1</c>.</summary>
    private ILookup<string, int> RecordedSlots => field ??= (
        from copy in state.ManagedVolumes
        from slot in copy.Slots
        let dot = slot.LastIndexOf('.')
        select (Service: Namespaces.Qualify(copy.Namespace, slot[..dot]),
            Number: int.TryParse(slot.AsSpan(dot + 1), out var number) ? number : 1))
        .ToLookup(slot => slot.Service, slot => slot.Number);

    public IEnumerable<Service> Of(string name) => ByVolume[name];

    /// <summary>For templates that depend on the node or task. Such volumes have no record in the state.</summary>
    public IEnumerable<Service> OfNodeSpecific(string name, Node node)
    {
        if (_byNodeAndVolume.TryGetValue(node.Id, out var cached))
            return cached[name];
        var uses =
            from use in specs
            from mount in SpecReferences.VolumesOf(use.Spec)
            where !VolumeMounts.IsNamed(mount)
            from slot in VolumeMounts.IsPerSlot(mount) ? SlotsOf(use.Service) : [1]
            let task = new ServiceTask { Id = new("next"), ServiceId = use.Service.Id, Revision = 0, Slot = slot }
            let source = VolumeMounts.TryExpand(mount.Source, TemplateContext.Of(task, use.Spec, node))
            select (Name: source is null ? "" : EngineNames.Of(use.Spec.Namespace, source), use.Service);
        _byNodeAndVolume[node.Id] = uses.ToLookup(use => use.Name, use => use.Service);
        return _byNodeAndVolume[node.Id][name];
    }

    /// <summary>Whether a service that mounts the volume needs this node's copy of it.</summary>
    public bool Needs(Service service, Volume copy)
    {
        if (copy.HostPath is not null)
            return NestedPaths.Around(state, copy).Prepend(copy).Any(one => one.Lists(service.Spec.Name));
        if (copy.IsBound)
            return true; // all tasks of the volume run on this node
        if (!service.Spec.Mode.IsGlobal)
            return SlotsOf(service).Any(slot => copy.Slots.Contains($"{service.Spec.Name}.{slot}"));
        if (state.Node(copy.NodeId) is not { } node)
            return false;
        // A global service needs the copy unless its constraints exclude the node, which shows as a lack of a task. But
        // a task is also lacking on a node that accepts none, and between the runs of a job.
        return !node.IsSchedulable || service.Spec.Mode.IsJob
            || state.ActiveTasksOf(service.Id).Any(task => task.PinnedNode == node.Id);
    }

    /// <summary>The slots whose data is needed. A service that is scaled to 0 needs all slots that have data.</summary>
    private IEnumerable<int> SlotsOf(Service service)
    {
        var mode = service.Spec.Mode;
        if (mode.IsGlobal)
            return [0];
        var count = mode.IsJob ? Math.Max(1, mode.TotalCompletions) : AutoscaleOptions.MaxConcurrency(service.Spec);
        return count > 0 ? Enumerable.Range(1, (int)count) : RecordedSlots[service.UniqueName!].Union([1]);
    }
}

using Orchestrator.Control.Scheduling;
using Orchestrator.Control.Volumes;
using Orchestrator.Core.Options;
using Orchestrator.Manager.Api.Services;

namespace Orchestrator.Manager.Api.Volumes;

/// <summary>Refuses a write whose tasks could never start, because another task would always hold their single-writer
/// claim. Only a write that causes the conflict is refused. Jobs wait for their turn instead. Pure.</summary>
internal static class SecondWriters
{
    /// <param name="changes">with resolved defaults</param>
    /// <returns>why the changes must be refused, or null</returns>
    public static string? Problem(StateSnapshot state, IReadOnlyCollection<Change> changes)
    {
        foreach (var service in changes.Select(change => change.Value).OfType<Service>())
        {
            var (spec, old) = (service.Spec, state.Service(service.Id));
            foreach (var files in FilesAfter(state, changes, service))
            {
                var before = old is null ? [] : FilesOf(old.Spec, WriterClaims.DefaultsOf(state, old));
                var hadClaim = before.Any(held => held.Location == files.Location
                    && held.Claim.Scope == files.Claim.Scope && held.Claim.Server == files.Claim.Server);
                if (WouldReplicasBeginToShare(state, service, files, hadClaim))
                    return Refusal(ReplicasOf(spec), files, "keep one replica");
                if (!hadClaim && OtherHolder(state, changes, service, files) is { } other)
                    return Refusal(
                        $"{spec.Name} and {WriterClaims.NameOf(other, spec.Namespace)}", files,
                        "use another one, or first remove that service");
            }
        }
        return null;
    }

    /// <summary>Checks a standalone container that would start on the node. It has Docker's volume names.
    /// Only users with a cluster-wide role can start one.</summary>
    /// <param name="claim">from the container's effective configuration</param>
    /// <returns>why the container must be refused, or null</returns>
    public static string? Problem(StateSnapshot state, ContainerSpec container, WriterClaim? claim, NodeId node)
    {
        var all = state.AllNamespaces;
        var spec = new ServiceSpec { Name = "", Template = new() { Container = container } };
        var conflicts =
            from files in FilesOf(spec, ReportedClaims.AddTo(DefaultsAdmission.Resolve(all, spec), spec, claim))
            from task in all.TasksOn(node).Values
            where WriterGate.MayRun(task) && !all.SpecOf(task).Mode.IsJob
            from held in ClaimedFiles.Of(all.SpecOf(task), WriterClaims.Of(all, task))
            where files.ConflictsWith(WithDockerName(held), isSameService: false)
            let name = all.SpecOf(task).Name
            select $"{Conflict($"this container and service {name}", held)}: use another one, or first scale {name} "
                + "to 0";
        return conflicts.FirstOrDefault();

        // After a move or restore, the Docker volume may have another name than the service's volume.
        ClaimedFiles WithDockerName(ClaimedFiles held) => held.Volume.Length == 0 ? held : held with
        {
            Location = CurrentCopies.On(all, node, held.Volume).EngineName + held.Location[held.Volume.Length..],
        };
    }

    /// <summary>The claims of a service that keeps running. Only a task can expand a template.</summary>
    public static ClaimedFiles[] FilesOf(ServiceSpec spec, ResolvedDefaults defaults)
    {
        if (spec.Mode is { IsJob: true } or { Kind: ModeKind.Replicated, Replicas: 0 })
            return [];
        var files = ClaimedFiles.Of(spec, SingleWriter.ClaimsOf(spec, defaults));
        return [.. files.Where(item => !item.Location.Contains("{{", StringComparison.Ordinal))];
    }

    /// <summary>Services with different constraints may each have their own node's volume of that name.</summary>
    public static bool MayShareNode(StateSnapshot state, ServiceSpec one, ServiceSpec other)
    {
        var (first, second) = (one.Template.Placement?.Constraints ?? [], other.Template.Placement?.Constraints ?? []);
        return first.IsEmpty || second.IsEmpty || first.SequenceEqual(second)
            || state.Nodes.Values.Any(node => NodeEligibility.Allows(node, one) && NodeEligibility.Allows(node, other));
    }

    /// <param name="holder">is about to get the claim <paramref name="held"/>, which the service may copy</param>
    private static ClaimedFiles[] FilesAfter(
        StateSnapshot state, IEnumerable<Change> changes, Service service, Service? holder = null,
        WriterClaim? held = null)
    {
        if (!service.Spec.Template.HasMounts())
            return [];
        var revision = changes.Select(change => change.Value).OfType<ServiceRevision>()
            .FirstOrDefault(item => item.ServiceId == service.Id && item.Number == service.Revision);
        var stored = revision is null ? state.DefaultsOf(service) : RevisionDefaults.Of(revision);
        if (state.Service(service.Id) is null)
            stored = ReportedClaims.AddTo(stored, service.Spec, ClaimOfSameImage(state, service.Spec));
        var defaults = WriterClaims.Complete(state, service.Id, service.Spec, stored);
        var copies = holder is null ? [] : CopiedClaims.From(holder, [held!], service.Spec, defaults);
        return FilesOf(service.Spec, defaults with { Claims = defaults.Claims.AddRange(copies) });
    }

    /// <summary>A new service has no task yet, but one of another service may have shown what the image is.</summary>
    private static WriterClaim? ClaimOfSameImage(StateSnapshot state, ServiceSpec spec) => (
        from task in state.In(spec.Namespace).TasksWithClaim.Values
        where state.SpecOf(task).Template.Container is var used && used.Image == spec.Template.Container.Image
            && !used.Env.Concat(spec.Template.Container.Env).Except(used.Env.Intersect(spec.Template.Container.Env))
                .Any(entry => entry.StartsWith("PGDATA=", StringComparison.Ordinal))
        select ReportedClaims.Of(state, task.ServiceId, spec)).OfType<WriterClaim>().FirstOrDefault();

    private static bool WouldReplicasBeginToShare(
        StateSnapshot state, Service service, ClaimedFiles files, bool hadClaim)
    {
        var (spec, old) = (service.Spec, state.Service(service.Id)?.Spec);
        if (!MayRunTwice(spec, files))
            return false;
        var isRiskOld = old is not null && MayRunTwice(old, files);
        if (isRiskOld && hadClaim)
            return false;
        if (files.SpansNodes)
            return true;
        // Replicas that already use the files may each have their own node's copy.
        if (isRiskOld && ClaimedFiles.Of(old!, [files.Claim]).Any(used => used.Location == files.Location))
            return AutoscaleOptions.MaxConcurrency(spec) > AutoscaleOptions.MaxConcurrency(old!)
                || state.ActiveTasksOf(service.Id).DistinctBy(task => task.Slot).Where(task => task.NodeId is not null)
                    .CountBy(task => task.NodeId!.Value).Any(tasksOnNode => tasksOnNode.Value > 1);
        if (old is not null)
            return true;
        // The replicas of a new service may each start on another node, with that node's own volume. That fails if the
        // volume exists on just one node, which then gets all of them, or if there are fewer nodes than replicas.
        var existsOnOneNode = files.Volume.Length > 0 && CurrentCopies.Of(state, files.Volume).Length == 1;
        var nodes = state.Nodes.Values.Count(node => node.IsSchedulable && NodeEligibility.Allows(node, spec));
        return existsOnOneNode || (nodes > 0 && (ulong)nodes < AutoscaleOptions.MaxConcurrency(spec));
    }

    private static bool MayRunTwice(ServiceSpec spec, ClaimedFiles files)
    {
        if (spec.Mode.Kind != ModeKind.Replicated)
            return files.SpansNodes;
        var mayMeet = files.SpansNodes || spec.Template.Placement?.MaxReplicasPerNode != 1;
        return mayMeet && AutoscaleOptions.MaxConcurrency(spec) > 1;
    }

    /// <summary>Searches the services as they would be after the changes.</summary>
    private static Service? OtherHolder(
        StateSnapshot state, IReadOnlyCollection<Change> changes, Service service, ClaimedFiles files)
    {
        var written = changes.Where(change => change is { Table: Table.Services, Kind: not ChangeKind.Precondition })
            .ToList();
        return state.AllNamespaces.Services.Values // all namespaces share the hosts' paths
            .ExceptBy(written.Select(change => change.Key), old => old.Key)
            .Concat(written.Select(change => change.Value).OfType<Service>())
            .Where(other => other.Id != service.Id)
            .FirstOrDefault(other => FilesAfter(state, changes, other, service, files.Claim).Any(held =>
                files.ConflictsWith(held, isSameService: false)
                && (files.SpansNodes || held.SpansNodes || MayShareNode(state, other.Spec, service.Spec))));
    }

    private static string ReplicasOf(ServiceSpec spec) => spec.Mode.IsGlobal
        ? $"the tasks of {spec.Name}"
        : $"{AutoscaleOptions.MaxConcurrency(spec)} replicas of {spec.Name}";

    private static string Refusal(string writers, ClaimedFiles files, string remedy) =>
        $"{Conflict(writers, files)}: {remedy}"
        + (files.Claim.IsDeclared ? "" : ". If they may share these files, set --single-writer none");

    private static string Conflict(string writers, ClaimedFiles files) =>
        files.Claim is { IsDeclared: false, CopiedFrom: "" }
            ? $"{writers} would run two database servers on {files.Text}, which corrupts it"
            : $"{writers} would write to {files.Text}, which allows a single writer";
}

using Orchestrator.Control.Backups;
using Orchestrator.Control.Safety;
using Orchestrator.Control.Secrets;
using Orchestrator.Control.Services;
using Orchestrator.Control.Volumes;

namespace Orchestrator.Control.Stacks;

/// <summary>Removes the objects that a stack no longer defines, like <c>docker stack deploy --prune</c>.</summary>
/// <remarks>Old tasks may need these objects during an update or after a failed one, so pruning waits until the
/// deployed services are ready. Every state parameter is scoped to the stack's namespace. <c>before</c> and
/// <c>after</c> are the states without and with the deployment's changes. Pure.</remarks>
public static class Pruning
{
    /// <summary>Pruning waits if the last deployment did not succeed, a job runs, or a kept service changes.</summary>
    /// <param name="services">the names of the services that the deployment describes</param>
    public static bool MustWaitFor(
        StateSnapshot before, StateSnapshot after, string stack, IEnumerable<string> services) =>
        new StackRevisions(before, stack).All.LastOrDefault(revision => !revision.IsExternal) is { HasSucceeded: false }
        || OneShots.RunningIn(before, stack).Count > 0
        || services.Select(after.ServiceNamed).OfType<Service>().Any(service =>
            HasChanged(before, service) || service.UpdateStatus is { IsInProgress: true } or { IsPaused: true });

    /// <summary>Whether a service must be pruned now, because another one takes over its data or host port.</summary>
    public static bool MustRemoveAtOnce(StateSnapshot before, StateSnapshot after, Service pruned) =>
        after.Services.Values.Where(next => HasChanged(before, next))
            .Any(next => TakesOver(pruned.Spec, before.Service(next.Id)?.Spec, next.Spec));

    private static bool HasChanged(StateSnapshot before, Service service) =>
        before.Service(service.Id)?.Revision != service.Revision;

    private static bool TakesOver(ServiceSpec pruned, ServiceSpec? old, ServiceSpec next)
    {
        var gained = WritableSourcesOf(next).Except(WritableSourcesOf(old)).ToList();
        var takesData = WritableSourcesOf(pruned)
            .Any(source => gained.Exists(other => MountSources.Overlap(source, other)));
        var takesPort = HostPortsOf(next).Except(HostPortsOf(old)).Intersect(HostPortsOf(pruned)).Any();
        var mayTakeUndeclaredPort = old is null && next.UsesHostNetwork() && pruned.UsesHostNetwork();
        return takesData || takesPort || mayTakeUndeclaredPort;
    }

    public static IEnumerable<string> WritableSourcesOf(ServiceSpec? spec) => (spec?.Template.AllMounts() ?? [])
        .Where(mount => mount is { ReadOnly: false, Source.Length: > 0 } && !mount.IsScratch())
        .Select(mount => Path.TrimEndingDirectorySeparator(mount.Source));

    /// <summary>Removes pruned services early if the deployment's tasks cannot be placed while they run.</summary>
    public static ImmutableArray<Change> RemoveBlocking(ReconcileContext context, StackRevision revision)
    {
        var (state, deployment) = (context.State, revision.Deployment!);
        var pruned = PendingRemovals(state, revision).OfType<Service>().ToList();
        if (pruned.Count == 0)
            return [];
        foreach (var service in deployment.Services.Select(state.ServiceNamed).OfType<Service>())
        {
            ServiceTask[] unscheduled = [.. state.ActiveTasksOf(service.Id).Where(UpdateDeadlocks.IsUnschedulable)];
            if (unscheduled.Length == 0 || BlockersOf(context, unscheduled, pruned) is not { } blockers)
                continue;
            return WouldInterruptJobOrRestore(state, revision)
                ? []
                : [Change.Precondition(revision), .. Remove(context, blockers)];
        }
        return [];
    }

    /// <returns>a minimal set of services whose removal lets a task fit; null if no removal would help</returns>
    private static List<Service>? BlockersOf(ReconcileContext context, ServiceTask[] unscheduled, List<Service> pruned)
    {
        var state = context.State;
        if (!FitsWithout(pruned) || FitsWithout([]))
            return null; // no task fits in any case, or one fits already
        var blockers = pruned.ToList();
        foreach (var candidate in pruned)
            if (FitsWithout(blockers.FindAll(other => other != candidate)))
                blockers.Remove(candidate);
        return blockers;

        // Tasks that are stopping release their resources without a further removal.
        bool FitsWithout(List<Service> removed) => UpdateDeadlocks.Placeable(
            state.AllNamespaces, context.Now, unscheduled,
            removed.SelectMany(service => state.TasksOf(service.Id).Values)
                .Union(state.Tasks.Values.Where(task => RollingUpdate.IsStopping(state, task)))).Count > 0;
    }

    /// <summary>Removes the next unused objects, services first. Completes the deployment when none is left.</summary>
    /// <returns>no changes while pruning must wait</returns>
    public static ImmutableArray<Change> Next(ReconcileContext context, StackRevision revision)
    {
        if (WouldInterruptJobOrRestore(context.State, revision))
            return [];
        var remaining = PendingRemovals(context.State, revision).ToList();
        var unused = UnusedAmong(context.State, remaining);
        if (unused.OfType<Service>().ToList() is [_, ..] services)
            return [Change.Precondition(revision), .. Remove(context, services)];
        if (unused is [var next, ..])
            return [Change.Precondition(revision), .. Remove(context, next)];
        var deployment = revision.Deployment! with
        {
            State = DeploymentState.Succeeded, Warnings = [.. remaining.Select(WarningFor)],
        };
        return [Change.Update(revision with { Deployment = deployment })];
    }

    /// <summary>A service is in use only as the auth server of another service that is not pruned.</summary>
    private static List<IStoreObject> UnusedAmong(StateSnapshot state, List<IStoreObject> pruned)
    {
        var inUse = new InUse(state);
        var keys = pruned.Select(value => value.Key).ToHashSet(StringComparer.Ordinal);
        return pruned.FindAll(value => value switch
        {
            Service service => inUse.ServicesOf(service).All(user => keys.Contains(user.Key)),
            SecretOrConfig file => !FileVersions.Of(state, file).Any(inUse.IsUsed),
            _ => true,
        });
    }

    public static IEnumerable<IStoreObject> PendingRemovals(StateSnapshot state, StackRevision revision) =>
        revision.Deployment!.Removals.Select(removal => StoredKinds.Of(removal.Table).Find(state, removal.Key))
            .OfType<IStoreObject>();

    /// <summary>A removal would interrupt a one-shot job, such as a database migration, or a volume restore.</summary>
    private static bool WouldInterruptJobOrRestore(StateSnapshot state, StackRevision revision)
    {
        var pruned = PendingRemovals(state, revision).OfType<Service>().ToList();
        return pruned.Count > 0 && (OneShots.RunningIn(state, revision.Stack).Count > 0
            || pruned.SelectMany(service => state.TasksOf(service.Id).Values)
                .Any(task => VolumeLocks.DumpTargetOf(state, task) is not null));
    }

    private static IEnumerable<Change> Remove(ReconcileContext context, List<Service> services) =>
        services.SelectMany(service => RemovalOrder.RemovalChanges(context.State, service, context.Now))
            .Concat(FinishedServices.MarkInHistory(context.State, services));

    private static IEnumerable<Change> Remove(ReconcileContext context, IStoreObject value)
    {
        if (value is BackupPolicy policy)
            return new BackupCatalog(context.State).Remove(policy);
        if (value is not SecretOrConfig file)
            return [Change.Delete(value)];
        SecretOrConfig[] versions = [.. FileVersions.Of(context.State, file)];
        return versions.Select(Change.Delete).Concat(StackRetention.Retain(context.State, versions, context.Now));
    }

    private static string WarningFor(IStoreObject value) => value switch
    {
        SecretOrConfig file => $"kept {(file is Secret ? "secret" : "config")} {file.Name}: it is still in use",
        _ => $"kept service {((Service)value).Spec.Name}: it authenticates the requests of other services",
    };

    private static IEnumerable<(PortProtocol, uint)> HostPortsOf(ServiceSpec? spec) => (spec?.Endpoint?.Ports ?? [])
        .Where(port => port is { Mode: PublishMode.Host, Published: > 0 })
        .Select(port => (port.Protocol, port.Published));
}

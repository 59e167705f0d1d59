using Orchestrator.Control.Gateway;
using Orchestrator.Control.Safety;
using Orchestrator.Control.Stacks;
using Orchestrator.Control.Upgrades;
using Orchestrator.Core.Names;
using Orchestrator.Manager.Api.Common;
using Orchestrator.Manager.Api.Gateway;
using Orchestrator.Manager.Api.Services.Specs;
using Orchestrator.Manager.Api.Stacks;

namespace Orchestrator.Manager.Api.Deployments;

/// <summary>One attempt to store a stack's deployment or rollback. Its writes are staged in a
/// private copy of the state, with the caller's permissions. The staged writes are committed as one Raft transaction,
/// together with a stack revision (like a Helm release revision). Afterwards the leader performs the rollout, and
/// prunes the objects that the stack no longer defines.</summary>
internal sealed class DeploymentCommit(DeploymentRun run, DryRunCluster dryRun, IStackWrites desired)
{
    private readonly string _stack = run.Stack;
    private readonly List<string> _namespaces = [.. desired.StackNamespaces];

    /// <summary>The indexes of the writes that prune objects, which the leader performs after the rollout.</summary>
    public HashSet<int> Deferred { get; } = [];

    public Dictionary<string, ulong> Revisions { get; } = new(StringComparer.Ordinal); // the new numbers, by namespace

    public Dictionary<string, List<string>> Warnings { get; } = new(StringComparer.Ordinal); // by namespace

    public List<OneShotVerdict> OneShotVerdicts { get; } = [];

    /// <param name="order">the search that has staged the writes, in an order in which they succeed</param>
    /// <param name="services">the names of the services that must become ready, by namespace</param>
    /// <returns>false after a conflict with a concurrent change</returns>
    public async Task<bool> TryStoreAsync(WriteOrder order, ILookup<string, string> services, CancellationToken ct)
    {
        var (revision, removals) = (desired.Revision, await DeferRemovalsAsync(order, services, ct));
        foreach (var ns in _namespaces)
        {
            var before = dryRun.Start.In(ns);
            RequireNoRunningJob(before);
            // A caller who may not update services affects one-shots only through a rotation.
            var release = run.ReleaseOf(dryRun, desired, ns, run.MayUpdateServicesIn(ns) ? services[ns] : []);
            var oneShots = await OneShotWrites.StageAsync(dryRun, ns, release, ct);
            if (!run.MayUpdateServicesIn(ns)) // the steps below change and describe services that no write names
                continue;
            // A route moves to another service only once that service is ready. Updates wait for running one-shot jobs.
            dryRun.Apply(new CutoverPlanner(before, dryRun.State.In(ns), _stack).Plan([.. services[ns]]));
            dryRun.Apply(OneShotWaits.ForDeployment(before, dryRun.State.In(ns), _stack));
            AddWarnings(Warnings[ns] = [], before, dryRun.State.In(ns));
            OneShotVerdicts.AddRange(oneShots.Verdicts);
            var deployment = (revision.Deployment ?? new()) with
            {
                Services = [.. services[ns]], Removals = [.. removals[ns]],
            };
            if (run.RecordsRevisionIn(ns))
                await RecordAsync(
                    ns, revision with { Deployment = deployment, Source = desired.SourceIn(ns) }, oneShots, ct);
        }
        return await run.Manager.TryProposeAsync(dryRun.Writes, ct);
    }

    /// <summary>Takes the prune writes out of the transaction, so that old objects stay until the rollout ends. An
    /// object is still removed at once if its namespace has no rollout to wait for.</summary>
    private async Task<ILookup<string, PlannedRemoval>> DeferRemovalsAsync(
        WriteOrder order, ILookup<string, string> services, CancellationToken ct)
    {
        var deferringNamespaces = _namespaces.Where(ns => run.RecordsRevisionIn(ns)
            && Pruning.MustWaitFor(dryRun.Start.In(ns), dryRun.State.In(ns), _stack, services[ns])).ToList();
        var removals = new List<(string Namespace, PlannedRemoval Removal)>();
        List<int> undoneWrites = deferringNamespaces.Count == 0 ? [] : order.UndoPruning();
        foreach (var index in undoneWrites)
        {
            var (write, rejection) = (desired.Writes[index], order.Rejections.GetValueOrDefault(index));
            if (rejection is { Code: not ErrorCodes.InUse }) // the leader repeats only the check for users
                continue;
            if (deferringNamespaces.Contains(write.Namespace) && DeferrableRemovalOf(write) is { } removal)
            {
                Deferred.Add(index);
                removals.Add((write.Namespace, removal));
            }
            else if (rejection is null)
                await write.RunAsync(dryRun.Manager, ct); // the write is not deferred, so stage it again
        }
        return removals.ToLookup(entry => entry.Namespace, entry => entry.Removal);
    }

    /// <returns>null if the write removes nothing, or a service whose data or host port is taken over</returns>
    private PlannedRemoval? DeferrableRemovalOf(DeploymentWrite write)
    {
        var removed = write.RemovedFrom(dryRun.State);
        if (removed is Service service
            && Pruning.MustRemoveAtOnce(dryRun.Start.In(write.Namespace), dryRun.State.In(write.Namespace), service))
            return null;
        return removed is null ? null : new() { Table = Change.TableOf(removed), Key = removed.Key };
    }

    /// <summary>Rejects the immediate removal of a service while a one-shot job, such as a migration, runs.</summary>
    private void RequireNoRunningJob(StateSnapshot before)
    {
        if (_stack == StackLabels.Applied
            || new StackObjects(before, _stack).Services.All(service => dryRun.State.Service(service.Id) is not null))
            return;
        if (OneShots.RunningIn(before, _stack) is [var task, ..])
            throw ApiException.Conflict(
                $"the deployment must remove a service first, and waits for {OneShotWaits.Describe(before, task)}",
                ErrorCodes.OneShotRunning);
    }

    private void AddWarnings(List<string> warnings, StateSnapshot before, StateSnapshot after)
    {
        var changed = new StackObjects(after, _stack).Services
            .Where(service => before.Service(service.Id)?.Revision != service.Revision).ToList();
        warnings.AddRange(changed.SelectMany(service => BypassedRules.Of(service.Spec, before))); // HTTP access rules
        warnings.AddRange(changed.SelectMany(service => MaintenanceWarnings.OfMovedRoutes(service, before)));
        warnings.AddRange(changed.Select(service => OneShotWaits.DescribeAwaited(after, service)).OfType<string>()
            .Distinct().Select(running => $"the update waits for {running}"));
        warnings.AddRange(ServiceGroups.UpdatedOneAtATime(before, after, changed).Select(names =>
            $"services {string.Join(", ", names)} are updated one at a time, because they have the same image and "
            + "their own volumes. To update them together, add swarmnet.group: none to their deploy.labels"));
    }

    private async Task RecordAsync(string ns, StackRevision revision, OneShotPlan oneShots, CancellationToken ct)
    {
        var context = dryRun.ContextIn(ns);
        revision = revision with
        {
            Namespace = ns,
            Meta = ObjectMeta.New(context.Now),
            Author = run.Manager.Caller.AuthorIn(context.State),
            OtherNamespaces = [.. _namespaces.Except([ns]).Select(Namespaces.FromStored)],
            StartedOneShots = oneShots.Started,
            CheckedServices = FirstDeployments.ToStore(context.State, revision),
            Deployment = revision.Deployment! with
            {
                StartedAt = context.Now, UploadServices = RequiredUploads.ToStore(context.State, revision),
            },
        };
        if (run.Tags is not null)
            dryRun.Apply(await run.Tags.RecordAsync(context.State, revision, ct));
        var (number, changes) = DeploymentLifecycle.Start(context, revision, oneShots.ChangesRuns);
        // The transaction fails if the namespace changes or is removed concurrently.
        var namespaceRow = context.State.All(StoredKinds.Namespaces).GetValueOrDefault(ns);
        dryRun.Apply(namespaceRow is null ? changes : changes.Add(Change.Precondition(namespaceRow)));
        Revisions[ns] = number;
    }
}

using Orchestrator.Contracts;
using Orchestrator.Control.Gateway;
using Orchestrator.Control.Stacks;
using Orchestrator.Control.Store;
using Orchestrator.Core.Access;
using Orchestrator.Core.Names;
using Orchestrator.Manager.Api.Common;
using Orchestrator.Manager.Api.Services.Specs;

namespace Orchestrator.Manager.Api.Deployments;

/// <summary>
/// One attempt to store a deployment or rollback. Its writes run on a scratch copy with the caller's permissions, and
/// reach the log as one transaction, together with the stack's revisions. The leader does the rest.
/// </summary>
internal sealed class DeploymentCommit
{
    private readonly ManagerContext _manager;
    private readonly string _stack;
    private readonly List<string> _spaces;

    /// <param name="spaces">the stored names of the namespaces with the stack's objects</param>
    public DeploymentCommit(ManagerContext manager, string stack, IEnumerable<string> spaces)
    {
        ClusterLevel.Require(manager, Formats.Version05, "stored deployments");
        (_manager, _stack, _spaces) = (manager, stack, [.. spaces.Distinct()]);
        Scratch = new ScratchCluster(manager, isSubmission: true);
        foreach (var space in _spaces.Where(HasHistory))
            Scratch.Apply(DeploymentLifecycle.Settle(Scratch.ContextIn(space), stack));
    }

    public ScratchCluster Scratch { get; }

    /// <summary>The indexes of the removals that the leader makes later.</summary>
    public HashSet<int> Deferred { get; } = [];

    /// <summary>By the stored name of the namespace.</summary>
    public Dictionary<string, ulong> Revisions { get; } = new(StringComparer.Ordinal);

    public List<string> Warnings { get; } = [];

    public static ApiException TooManyConflicts(string stack) =>
        ApiException.Unavailable($"stack {stack} keeps being modified concurrently: try again");

    /// <param name="search">has found an order of the writes, on <see cref="Scratch"/></param>
    /// <param name="services">by namespace, the names of those that must become ready</param>
    /// <param name="revision">with what the submission knows of the new revisions</param>
    /// <returns>false if another change has come first</returns>
    public async Task<bool> TryStoreAsync(
        WriteOrder search, IReadOnlyList<DeploymentWrite> writes, ILookup<string, string> services,
        StackRevision revision, CancellationToken ct)
    {
        var removals = await DeferRemovalsAsync(search, writes, services);
        foreach (var space in _spaces)
        {
            var before = Scratch.Start.In(space);
            RequireNoOneShot(before);
            Scratch.Apply(RouteTakeovers.Begin(before, Scratch.State.In(space), _stack, [.. services[space]]));
            Scratch.Apply(OneShots.Protect(before, Scratch.State.In(space), _stack));
            AddWarnings(before, Scratch.State.In(space));
            if (HasHistory(space))
                Record(space, revision, new() { Services = [.. services[space]], Removals = [.. removals[space]] });
        }
        var transaction = Scratch.Writes;
        return transaction.Changes.All(change => change.Kind == ChangeKind.Require)
            || await _manager.TryProposeAsync(transaction, ct);
    }

    /// <summary>A caller who cannot change services must not supersede the deployments of others.</summary>
    private bool HasHistory(string space) => _stack != StackLabels.Applied
        && _manager.Caller.Has(new Permission(Verb.Update, "service"), Namespaces.FromStored(space));

    private async Task<ILookup<string, PlannedRemoval>> DeferRemovalsAsync(
        WriteOrder search, IReadOnlyList<DeploymentWrite> writes, ILookup<string, string> services)
    {
        var deferring = _spaces.Where(space => HasHistory(space)
            && Pruning.MustWaitFor(Scratch.Start.In(space), Scratch.State.In(space), _stack, services[space])).ToList();
        var removals = new List<(string Space, PlannedRemoval Removal)>();
        foreach (var index in deferring.Count == 0 ? [] : search.UndoPruning())
        {
            var write = writes[index];
            var removed = deferring.Contains(write.Namespace) ? write.RemovedFrom(Scratch.State) : null;
            if (removed is not null && !(removed is Service service && Pruning.MustPrecede(
                Scratch.Start.In(write.Namespace), Scratch.State.In(write.Namespace), service)))
            {
                Deferred.Add(index);
                removals.Add((write.Namespace, new() { Table = Change.TableOf(removed), Key = removed.Key }));
            }
            else if (!search.Refusals.ContainsKey(index))
                await write.RunAsync(Scratch.Manager);
        }
        return removals.ToLookup(one => one.Space, one => one.Removal);
    }

    /// <summary>A removal cannot wait in the log, as an update does.</summary>
    private void RequireNoOneShot(StateSnapshot before)
    {
        if (_stack == StackLabels.Applied
            || new StackObjects(before, _stack).Services.All(service => Scratch.State.Service(service.Id) is not null))
            return;
        if (OneShots.RunningIn(before, _stack) is [var task, ..])
            throw ApiException.Conflict(
                $"the deployment must remove a service first, and waits for {OneShots.Describe(before, task)}",
                ErrorCodes.OneShotRunning);
    }

    private void AddWarnings(StateSnapshot before, StateSnapshot after)
    {
        var changed = new StackObjects(after, _stack).Services
            .Where(service => before.Service(service.Id)?.Revision != service.Revision).ToList();
        Warnings.AddRange(changed.SelectMany(service => EscapedRules.Of(service.Spec, before)));
        Warnings.AddRange(changed.Select(service => OneShots.AwaitedBy(after, service)).OfType<string>().Distinct()
            .Select(running => $"the update waits for {running}"));
    }

    private void Record(string space, StackRevision revision, Deployment deployment)
    {
        var context = Scratch.ContextIn(space);
        var (number, changes) = DeploymentLifecycle.Start(context, revision with
        {
            Namespace = space,
            Meta = ObjectMeta.New(context.Now),
            MadeBy = context.State.Access is null ? "" : _manager.Caller.Name,
            OtherNamespaces = [.. _spaces.Except([space]).Select(Namespaces.FromStored)],
            Deployment = deployment with { StartedAt = context.Now },
        });
        var row = context.State.All(StoredKinds.Namespaces).GetValueOrDefault(space);
        Scratch.Apply(row is null ? changes : changes.Add(Change.Require(row)));
        Revisions[space] = number;
    }
}

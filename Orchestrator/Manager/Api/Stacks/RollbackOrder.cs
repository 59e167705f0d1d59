using Orchestrator.Control.Stacks;
using Orchestrator.Core.Options;
using Orchestrator.Manager.Api.Audit;
using Orchestrator.Manager.Api.Deployments;
using Orchestrator.Manager.Api.DryRuns;

namespace Orchestrator.Manager.Api.Stacks;

/// <summary>Turns the rollback of a stack into the writes of a deployment. One instance serves one attempt.</summary>
internal sealed class RollbackOrder : IStackWrites
{
    private readonly ManagerContext _manager;
    private readonly StackRevision _target;
    private readonly StackRollbackDto _plan;
    private readonly List<StackChangeDto> _changes; // Writes[i] performs _changes[i]

    private RollbackOrder(ManagerContext manager, StateSnapshot state, StackRevision target)
    {
        (_manager, _target, _plan) = (manager, target, new RollbackPlan(state, target).Build());
        var specs = target.Services.ToDictionary(service => service.Spec.Name, service => service.Spec);
        var early = EarlyRemovals(state, _plan, specs);
        _changes = [.. _plan.Changes.OrderByDescending(early.Contains)];
        var indexes = _changes.Index().ToLookup(item => (item.Item.Kind, item.Item.Name), item => item.Index);
        Writes = [.. _changes.Select(WriteOf)];

        DeploymentWrite WriteOf(StackChangeDto change, int index) => change.Action == StackChangeDto.Remove
            ? new(ObjectWrite.RemovalOf(change.Kind, change.Name), manager.Caller)
            {
                Phase = early.Contains(change) ? WritePhase.Change : WritePhase.Prune,
                Purpose = $"the rollback removes {change.Name}",
            }
            : new(new ObjectWrite.Restore(target, change.Action, change.Kind, change.Name), manager.Caller)
            {
                After = IsRestoredService(change) ? Prerequisites(specs[change.Name], index, indexes) : [],
            };
    }

    public IReadOnlyList<DeploymentWrite> Writes { get; }

    public StackRevision Revision => new StackRevision
    {
        Stack = _target.Stack, RollbackTo = _target.Number, Source = _target.Source,
        Deployment = new() { UploadServices = [.. _plan.UploadServices()] },
    }.WithOrigin(_manager, ClientLogin, _target.Commit);

    public IEnumerable<string> StackNamespaces => [_manager.Namespace];

    private string? ClientLogin { get; init; }

    /// <summary>Previews the rollback, or stores it as a deployment.</summary>
    /// <param name="find">finds the revision to roll back to, in the state of the stack's namespace</param>
    /// <exception cref="ApiException">lists all rejected changes</exception>
    public static async Task<StackRollbackDto> RunAsync(
        DeploymentRun run, Func<StateSnapshot, StackRevision> find, CancellationToken ct, string? login = null)
    {
        var manager = run.Manager with { IsRollback = true };
        var (order, outcome) = await (run with { Manager = manager }).RunAsync([manager.Namespace], dryRun =>
        {
            var state = dryRun.Manager.State;
            return Task.FromResult(new RollbackOrder(manager, state, find(state)) { ClientLogin = login });
        }, ct);
        return order.Report(outcome);
    }

    public ILookup<string, string> AwaitedServices(IReadOnlyDictionary<int, ApiException> rejections) =>
        _plan.Services.ToLookup(_ => _manager.Namespace); // a rollback has one namespace

    /// <summary>Builds the response, and adds the stored changes to the audit log.</summary>
    private StackRollbackDto Report(DeploymentOutcome outcome)
    {
        if (outcome.Order is null)
            throw Reject(outcome.Rejections);
        var plan = _plan with
        {
            Changes = [.. outcome.Order.Select(index => _changes[index])],
            Id = outcome.PlanId,
            OneShots = OneShotMapper.ToDtos(outcome.OneShots),
        };
        if (outcome.Commit is not { } commit)
            return plan with { Changes = [.. plan.Changes.Select(change => WithEffect(change, outcome))] };
        foreach (var index in commit.Deferred) // removals that the leader performs after the rollout
            _changes[index].Deferred = true;
        var writes = outcome.Order.Select(index => Writes[index]).ToList();
        _manager.Audit?.Parts.AddRange(writes.Select(write => AuditPartOf(write.Operation)));
        var warnings = writes.Where(write => write.Operation is ObjectWrite.Restore)
            .SelectMany(write => write.Result.Warnings);
        return plan with
        {
            Warnings = [.. warnings.Union(commit.Warnings.Values.SelectMany(item => item))],
            Deployment = commit.Revisions.TryGetValue(_manager.Namespace, out var number) ? number : null,
        };
    }

    private StackChangeDto WithEffect(StackChangeDto change, DeploymentOutcome outcome)
    {
        var (before, after) = (outcome.Before.In(_manager.Namespace), outcome.After.In(_manager.Namespace));
        return change.Kind == StackChangeDto.Service && before.ServiceNamed(change.Name) is { } old
            ? change with { Summary = DryRunChanges.OfService(after, change, old, after.Service(old.Id)).Summary }
            : change;
    }

    private AuditPart AuditPartOf(ObjectWrite write) => new(
        write.Route.Permission, _manager.Caller.Namespace,
        write is ObjectWrite.Removal ? write.Name : $"{write.Name} ({write.Kind} of stack {_target.Stack})",
        $"POST /swarmnet/v1/stacks/{_target.Stack}/rollback");

    /// <summary>Removals normally run last. A service is removed first if a restored service starts writing to its
    /// volumes or host paths, so that the data never has two writers.</summary>
    private static List<StackChangeDto> EarlyRemovals(
        StateSnapshot state, StackRollbackDto plan, Dictionary<string, ServiceSpec> specs)
    {
        var restored = plan.Changes.Where(IsRestoredService)
            .Select(change => (state.ServiceNamed(change.Name)?.Spec, specs[change.Name]));
        var newWriters = new WriterHandover<ServiceSpec>(restored, Pruning.WritableSourcesOf);
        return plan.Changes.Where(change => change is { Kind: StackChangeDto.Service, Action: StackChangeDto.Remove }
            && newWriters.Replaces(state.ServiceNamed(change.Name)?.Spec)).ToList();
    }

    /// <summary>Only earlier changes count, because <see cref="WriteOrder"/> tries the writes in index order.</summary>
    private static int[] Prerequisites(ServiceSpec spec, int index, ILookup<(string Kind, string Name), int> indexes) =>
    [
        .. WritePrerequisites.OfService(
                spec.Labels, spec.Template.AllSecrets().Select(file => file.Name),
                spec.Template.AllConfigs().Select(file => file.Name))
            .SelectMany(key => indexes[key]).Where(other => other < index),
    ];

    private ApiException Reject(IReadOnlyDictionary<int, ApiException> rejections)
    {
        var first = rejections.Values.First();
        if (first.Status == StatusCodes.Status403Forbidden)
            _manager.Audit?.Deny($"{_target.Stack} (stack)");
        var reasons = rejections.Select(pair => $"\n  {_changes[pair.Key].Name}: {pair.Value.Message}");
        return new ApiException(
            first.Status,
            $"the rollback to revision {_target.Number} is refused, so nothing was changed:{string.Concat(reasons)}",
            first.Code);
    }

    private static bool IsRestoredService(StackChangeDto change) =>
        change is { Kind: StackChangeDto.Service, Action: not StackChangeDto.Remove };
}

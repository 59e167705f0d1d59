using Orchestrator.Control.Gateway;

namespace Orchestrator.Control.Stacks;

/// <summary>Advances stack deployments, and saves drift (changes made outside a deployment) as stack revisions, after a
/// debounce delay. The reconcile keys are <c>NAMESPACE/STACK</c>.</summary>
public sealed class DeploymentController : IController
{
    /// <summary>Docker's client changes a stack with many requests, which should become one revision.</summary>
    private static readonly TimeSpan DebounceDelay = TimeSpan.FromSeconds(1);

    /// <summary>A stack that keeps changing gets a revision this often. Each revision holds all of its specs.</summary>
    private static readonly TimeSpan MaxDelay = TimeSpan.FromSeconds(10);

    private readonly Dictionary<string, DebounceTimer> _driftTimers = new(StringComparer.Ordinal);

    public string Name => "deployments";

    public TableSet Watches { get; } = new(Table.Services, Table.Tasks, Table.Autoscalers, Table.StackRevisions);

    public IEnumerable<string> KeysOf(StateChange change, StateSnapshot before)
    {
        var state = change.Snapshot;
        if (change.Keys is null) // a full resync
        {
            var all = state.Services.Values.Select(KeyOf).OfType<string>()
                .Union(state.All(StoredKinds.StackRevisions).Values.Select(KeyOf).OfType<string>()).ToList();
            all.ForEach(key => _driftTimers.TryAdd(key, new(DueAt: null, Deadline: null)));
            return all;
        }
        return OnChanges(change.Keys.Value, state, before);
    }

    public ControllerDecision Decide(ReconcileContext context, string key)
    {
        var parts = key.Split('/', 2);
        var stack = parts[1];
        context = context with { State = context.State.In(parts[0]) };
        var saveDriftAt = DriftDueAt(key, context.Now);
        if (saveDriftAt <= context.Now)
        {
            _driftTimers[key] = new(saveDriftAt, Deadline: null); // a later change gets the full MaxDelay again
            if (StackHistorySync.RecordChanges(context, stack) is { IsEmpty: false } changes)
                return new([new Transaction { Changes = changes }], context.Now); // decide again after the commit
            _driftTimers.Remove(key); // no drift is left to save
            saveDriftAt = null;
        }
        var routes = CutoverCompletion.Decide(context, stack); // moves a domain's traffic once its new service is ready
        var decision = routes.Changes.IsEmpty ? DeploymentLifecycle.Advance(context, stack) : routes;
        return new(
            decision.Changes.IsEmpty ? [] : [new Transaction { Changes = decision.Changes }],
            new[] { saveDriftAt, routes.RequeueAt, decision.RequeueAt }.Min());
    }

    private static string? KeyOf(IStoreObject? value) => value switch
    {
        StackRevision revision => $"{revision.Namespace}/{revision.Stack}",
        Service service when StackObjects.StackOf(service) is { } stack => $"{service.Namespace}/{stack}",
        _ => null,
    };

    /// <summary>When to save the stack's drift; null if there is none. Restarts the timer after a change.</summary>
    private DateTimeOffset? DriftDueAt(string key, DateTimeOffset now)
    {
        if (!_driftTimers.TryGetValue(key, out var timer) || timer.DueAt is not null)
            return timer.DueAt;
        var deadline = timer.Deadline ?? now + MaxDelay;
        var dueAt = new[] { now + DebounceDelay, deadline }.Min();
        _driftTimers[key] = new(dueAt, deadline);
        return dueAt;
    }

    private HashSet<string> OnChanges(ImmutableArray<ChangedKey> changes, StateSnapshot state, StateSnapshot before)
    {
        var keys = new HashSet<string>(StringComparer.Ordinal);
        var services = new HashSet<ServiceId>();
        foreach (var changed in changes)
        {
            var kind = StoredKinds.Of(changed.Table);
            if (changed.Table is Table.Services or Table.Autoscalers) // an autoscaler has the key of its service
                services.Add(new(changed.Key));
            else if (changed.Table == Table.Tasks && Find() is ServiceTask task)
                services.Add(task.ServiceId);
            else if (changed.Table == Table.StackRevisions && KeyOf(Find()) is { } key)
                keys.Add(key);

            IStoreObject? Find() => kind.Find(state, changed.Key) ?? kind.Find(before, changed.Key);
        }
        foreach (var id in services)
            keys.UnionWith(OnServiceChange(before.Service(id), state.Service(id), state));
        return keys;
    }

    /// <summary>Returns the stacks to reconcile. A new service revision may be drift, so it resets their timers. Other
    /// changes matter only during a deployment.</summary>
    private List<string> OnServiceChange(Service? old, Service? service, StateSnapshot state)
    {
        List<string> keys = [.. new[] { KeyOf(old), KeyOf(service) }.OfType<string>()];
        if (keys.Count == 0)
            return keys;
        if (old?.Revision != service?.Revision)
        {
            keys.ForEach(key => _driftTimers[key] = _driftTimers.GetValueOrDefault(key) with { DueAt = null });
            return keys;
        }
        var isActive = !service!.PendingRoutes.IsEmpty || !old!.PendingRoutes.IsEmpty
            || new StackRevisions(state.In(service.Namespace), StackObjects.StackOf(service)!).Active.Any();
        return isActive ? keys : [];
    }

    /// <param name="DueAt">when to save the drift; null after each change, until it is computed again</param>
    /// <param name="Deadline">the limit for <c>DueAt</c>, counted from the first unsaved change; null until set</param>
    private readonly record struct DebounceTimer(DateTimeOffset? DueAt, DateTimeOffset? Deadline);
}

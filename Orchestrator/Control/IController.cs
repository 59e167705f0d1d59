using Orchestrator.Control.Usage;

namespace Orchestrator.Control;

/// <summary>A reconciler that <c>ControllerLoop</c> runs.</summary>
public interface IController
{
    string Name { get; }

    /// <summary><see cref="KeysOf"/> gets only these tables' keys, when they change.</summary>
    TableSet Watches { get; }

    /// <summary>The keys to reconcile after a change.</summary>
    /// <param name="before">the state at the previous call, to find the owners of deleted objects</param>
    IEnumerable<string> KeysOf(StateChange change, StateSnapshot before);

    /// <summary>Reconciles one key. Each part is proposed as an independent transaction.</summary>
    ControllerDecision Decide(ReconcileContext context, string key);

    /// <summary>An event outside the state requires a decision for the key. <see cref="Decide"/> follows.</summary>
    void Request(string key)
    {
    }
}

public sealed record ControllerDecision(ImmutableArray<Transaction> Parts, DateTimeOffset? RequeueAt)
{
    /// <summary>Limits the changes per part, and so a log entry's size. A task's row can reach about 10 KB.</summary>
    internal const int MaxPartSize = 500;

    /// <summary>Splits only between slots, so that the changes of one slot stay atomic.</summary>
    public static ControllerDecision Of(Decision decision)
    {
        var conditions = decision.Changes.Where(change => change.Kind == ChangeKind.Precondition).ToArray();
        var parts = ImmutableArray.CreateBuilder<Transaction>();
        var part = new List<Change>();
        foreach (var change in decision.Changes.Where(change => change.Kind != ChangeKind.Precondition))
        {
            if (part.Count >= MaxPartSize && !HaveSameSlot(part[^1], change))
            {
                parts.Add(new Transaction { Changes = [.. conditions, .. part] });
                part.Clear();
            }
            part.Add(change);
        }
        if (part.Count > 0)
            parts.Add(new Transaction { Changes = [.. conditions, .. part] });
        return new(parts.ToImmutable(), decision.RequeueAt);
    }

    private static bool HaveSameSlot(Change previous, Change other) =>
        previous.Value is ServiceTask first && other.Value is ServiceTask second && first.SlotKey == second.SlotKey;
}

/// <summary>A reconciler's result: related changes, and when to reconcile again without a state change.</summary>
public sealed record Decision(ImmutableArray<Change> Changes, DateTimeOffset? RequeueAt)
{
    public static Decision Nothing { get; } = new([], null);
}

public sealed record ReconcileContext(StateSnapshot State, DateTimeOffset Now, IdSource Ids)
{
    public UsageSnapshot Usage { get; init; } = UsageSnapshot.Empty;

    public NodeReports Reports { get; init; } = NodeReports.Assumed;
}

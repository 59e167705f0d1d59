namespace Orchestrator.Control.Store;

/// <summary>Deletes the parts of a large transaction whose proposer has crashed or given up. Deleting one too early is
/// safe: its transaction is rejected, and decided again.</summary>
public sealed class AbandonedPartController : IController
{
    /// <summary>Longer than a deployment may take. It counts from when this leader first saw the part.</summary>
    private static readonly TimeSpan Lifetime = TimeSpan.FromMinutes(10);

    private readonly Dictionary<string, (ulong Version, DateTimeOffset At)> _expiries = new(StringComparer.Ordinal);

    public string Name => "transaction parts";

    public TableSet Watches { get; } = new(Table.TransactionParts);

    public IEnumerable<string> KeysOf(StateChange change, StateSnapshot before) =>
        change.Keys?.Select(changed => changed.Key) ?? change.Snapshot.All(StoredKinds.TransactionParts).Keys;

    public ControllerDecision Decide(ReconcileContext context, string key)
    {
        _expiries.Remove(key, out var expiry);
        if (context.State.All(StoredKinds.TransactionParts).GetValueOrDefault(key) is not { } part)
            return new([], null);
        if (expiry.Version != part.Meta.Version)
            expiry = (part.Meta.Version, context.Now + Lifetime);
        _expiries[key] = expiry;
        return context.Now < expiry.At ? new([], expiry.At) : new([Transaction.Of(Change.Delete(part))], null);
    }
}

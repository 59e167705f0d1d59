namespace Orchestrator.Core.Model;

/// <summary>
/// Finds the pruned services whose data gets a new writer, as after a rename. Deployments and rollbacks remove them
/// first, so that an interruption does not leave both running.
/// </summary>
/// <param name="changes">the services that stay; a new one has no earlier spec</param>
/// <param name="written">the volumes and host paths that a service can write to</param>
public sealed class WriterHandover<TSpec>(
    IEnumerable<(TSpec? Before, TSpec After)> changes, Func<TSpec?, IEnumerable<string>> written)
    where TSpec : class
{
    private HashSet<string> Gained => field ??=
        [.. changes.SelectMany(change => written(change.After).Except(written(change.Before)))];

    public bool Replaces(TSpec? pruned) => Gained.Overlaps(written(pruned));
}

namespace Orchestrator.Core.Model;

/// <summary>
/// Finds the pruned services whose volumes or host paths another service starts to write to, as after a rename.
/// Deployments and rollbacks remove such a service first, so that an interruption does not leave two writers running.
/// </summary>
/// <param name="changes">the old and new spec of each remaining service; the old one is null for a new service</param>
/// <param name="written">the volumes and host paths that a service can write to</param>
public sealed class WriterHandover<TSpec>(
    IEnumerable<(TSpec? Before, TSpec After)> changes, Func<TSpec?, IEnumerable<string>> written)
    where TSpec : class
{
    private HashSet<string> NewlyWritten => field ??=
        [.. changes.SelectMany(change => written(change.After).Except(written(change.Before)))];

    public bool Replaces(TSpec? pruned) => NewlyWritten.Overlaps(written(pruned));
}

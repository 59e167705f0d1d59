using Orchestrator.Control.Volumes;
using Orchestrator.Control.Volumes.Paths;

namespace Orchestrator.Control.Stacks;

/// <summary>The data that a one-shot may change: its own volumes, and those of its direct and indirect dependencies.
/// Finds out whether that data still has the effects of a run. Pure.</summary>
internal sealed class OneShotData(StateSnapshot state, Service oneShot)
{
    /// <summary>The value for <see cref="OneShotRun.Data"/>.</summary>
    public ImmutableSortedDictionary<string, string> Identities => DataSets
        .Where(data => data.Identities.Count > 0 || data.HasStaleCopy) // a reset during the run leaves no identity
        .ToImmutableSortedDictionary(
            data => data.Source, data => string.Join(',', data.Identities), StringComparer.Ordinal);

    private List<DataSet> DataSets => field ??=
    [
        .. OneShots.DependenciesOf(state, oneShot).Prepend(oneShot).SelectMany(DataSetsOf)
            .DistinctBy(data => data.Source),
    ];

    /// <param name="name">in the form of <see cref="Volume.Name"/></param>
    public bool Includes(string name) => DataSets.Exists(data => data.Copies.Exists(copy => copy.Name == name));

    /// <returns>why the data lacks the effects of the run; null if it has them, or if the run has not ended</returns>
    public string? LossSince(OneShotRun run)
    {
        foreach (var data in DataSets)
        {
            var rewinds = data.Copies.SelectMany(copy => copy.Rewinds);
            if (rewinds.Any(rewind => rewind.To < run.EndedAt && run.EndedAt < rewind.At))
                return $"{data.Subject} was restored to before its last run";
            // One surviving copy is enough, because the replicas of a database rebuild each other.
            if (run.Data.TryGetValue(data.Source, out var left) && !left.Split(',').Intersect(data.Identities).Any())
                return $"{data.Subject} was reset";
        }
        return null;
    }

    private IEnumerable<DataSet> DataSetsOf(Service user)
    {
        var hasVolumePerSlot = user.Spec.Template.AllMounts().Any(VolumeMounts.IsPerSlot);
        var slots = hasVolumePerSlot ? Math.Max(1, int.CreateSaturating(state.ReplicasOf(user))) : 1;
        var mounts = Enumerable.Range(1, slots).SelectMany(slot => VolumeMounts.Of(user.Spec, user.Id, slot));
        foreach (var volume in mounts.GroupBy(mount => mount.Mount.Source, mount => mount.Name))
        {
            var all = volume.Distinct().SelectMany(name => state.CopiesOf(name)).ToList();
            var copies = all.FindAll(copy => copy.IsActive);
            yield return new($"volume {volume.Key}", volume.Key, [.. copies.Select(copy => copy.LineageId)], copies)
            {
                HasStaleCopy = all.Exists(copy => copy.IsStale),
            };
        }
        // A restore of a folder also replaces the files of the paths inside it.
        foreach (var copy in PathCopies.Of(state, user.Spec))
            if (copy is { IsCreated: true, HostPath: { IsWritable: true, Source: var path } })
                yield return new($"path {path}", path, [copy.LineageId],
                    [copy, .. NestedPaths.Around(state, copy).Where(outer => outer.Contains(copy))]);
    }

    /// <param name="Source">as in the mount, so one template stands for the volumes of all replicas</param>
    private sealed record DataSet(string Subject, string Source, List<string> Identities, List<Volume> Copies)
    {
        public bool HasStaleCopy { get; init; }
    }
}

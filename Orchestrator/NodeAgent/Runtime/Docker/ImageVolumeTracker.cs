using System.Collections.Concurrent;
using Engine = Docker.DotNet.Models;

namespace Orchestrator.NodeAgent.Runtime.Docker;

/// <summary>Finds out whether containers have written to their image volumes. A running container's unwritten volumes
/// are polled, and a stopped container's are checked once more.</summary>
internal sealed class ImageVolumeTracker(TimeProvider time)
{
    private static readonly TimeSpan MinInterval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan MaxInterval = TimeSpan.FromSeconds(10);

    /// <summary>Most first writes come soon after the start, so the interval grows with a container's age.</summary>
    private const int AgePerInterval = 60;

    /// <summary>Limits the polls of a large volume to this fraction of a CPU.</summary>
    private const int IntervalPerCheckTime = 500;

    private readonly ConcurrentDictionary<string, Tracked> _containers = new(StringComparer.Ordinal);
    private readonly Signal _added = new(time);

    /// <summary>Whether <see cref="Inspect"/> has seen the container in this state.</summary>
    public bool IsKnownToRun(string id) => _containers.GetValueOrDefault(id)?.State == ContainerState.Running;

    public bool MayHaveAnonymousVolumes(string id) => _containers.GetValueOrDefault(id)?.HasAnonymous != false;

    public ImmutableArray<ImageVolume> VolumesOf(string id) => _containers.GetValueOrDefault(id)?.Volumes ?? [];

    /// <summary>Old engines record a container's start only after its process has begun to run.</summary>
    public void BeforeStart(string id) => _containers.GetOrAdd(id, _ => new()).StartedAt ??= time.GetUtcNow();

    public void Forget(string id) => _containers.TryRemove(id, out _);

    /// <summary>Forgets the containers that were removed externally.</summary>
    /// <param name="listedAt">a container that has started since then may be missing from the list</param>
    public void KeepOnly(IEnumerable<string> listed, DateTimeOffset listedAt)
    {
        foreach (var id in _containers.Keys.Except(listed, StringComparer.Ordinal))
            if (!(_containers.GetValueOrDefault(id)?.StartedAt >= listedAt))
                Forget(id);
    }

    public ImmutableArray<ImageVolume> Inspect(Engine.ContainerInspectResponse details, ContainerObservation container)
    {
        var tracked = _containers.GetOrAdd(container.ContainerId, _ => new());
        lock (tracked.Lock)
        {
            tracked.HasAnonymous = AnonymousVolumes.Of(details).Any();
            var isNewState = (tracked.State, tracked.FinishedAt) != (container.State, container.FinishedAt);
            (tracked.State, tracked.FinishedAt) = (container.State, container.FinishedAt);
            if (tracked.HasAnonymous == false || !isNewState)
                return tracked.Volumes;
            if (tracked.Checks is null)
            {
                var located = AnonymousVolumes.OfImage(details, container.NameInPod)
                    .OrderBy(item => item.Volume.Path, StringComparer.Ordinal).ToList();
                tracked.Volumes = [.. located.Select(item => item.Volume)];
                if (container.StartedAt is not { } reportedStart)
                {
                    located.FindAll(item => !item.IsStated).ForEach(TaskVolumes.MarkFilled);
                    return tracked.Volumes;
                }
                var startedAt = tracked.StartedAt < reportedStart ? tracked.StartedAt.Value : reportedStart;
                tracked.StartedAt = startedAt;
                tracked.Checks = located.ConvertAll(item => item.IsStated
                    ? null
                    : new VolumeWriteCheck(item.Directory, details.Created, startedAt, item.MountPoints));
            }
            Check(tracked);
        }
        _added.Set();
        return tracked.Volumes;
    }

    /// <summary>For a container that has ended while its engine does not respond.</summary>
    public ImmutableArray<ImageVolume> CheckNow(string id)
    {
        if (_containers.GetValueOrDefault(id) is not { Checks: not null } tracked)
            return [];
        lock (tracked.Lock)
            Check(tracked);
        return tracked.Volumes;
    }

    /// <param name="changed">receives the ID of a container that has written to a volume for the first time</param>
    public async Task PollAsync(Action<string> changed, CancellationToken ct)
    {
        while (true)
        {
            foreach (var (id, tracked) in _containers.Where(pair => pair.Value.DueIn(time) <= TimeSpan.Zero))
                lock (tracked.Lock)
                    if (Check(tracked))
                        changed(id);
            await (_containers.Values.Min(tracked => tracked.DueIn(time)) is { } delay
                ? _added.WaitAsync(delay > MinInterval ? delay : MinInterval, ct)
                : _added.WaitAsync(ct));
        }
    }

    /// <returns>whether another volume is written now</returns>
    private bool Check(Tracked tracked)
    {
        var (before, start) = (tracked.Volumes, time.GetTimestamp());
        tracked.Volumes =
        [
            .. before.Zip(tracked.Checks!, (volume, check) => volume.IsWritten || check?.IsWritten() != true
                ? volume
                : volume with { IsWritten = true, HasImageFiles = check.HasImageFiles() }),
        ];
        var byAge = Math.Clamp(
            (time.GetUtcNow() - tracked.StartedAt!.Value).Ticks / AgePerInterval, MinInterval.Ticks, MaxInterval.Ticks);
        tracked.Interval = new(Math.Max(byAge, time.GetElapsedTime(start).Ticks * IntervalPerCheckTime));
        tracked.CheckedAt = start;
        return !tracked.Volumes.SequenceEqual(before);
    }

    private sealed class Tracked
    {
        public Lock Lock { get; } = new();

        /// <summary>Null until the first inspection.</summary>
        public bool? HasAnonymous { get; set; }

        public ContainerState? State { get; set; }

        /// <summary>Of the first run.</summary>
        public DateTimeOffset? StartedAt { get; set; }

        public DateTimeOffset? FinishedAt { get; set; }

        public ImmutableArray<ImageVolume> Volumes { get; set; } = [];

        /// <summary>In the order of <see cref="Volumes"/>; null until the container has started. A stated volume has
        /// no check.</summary>
        public List<VolumeWriteCheck?>? Checks { get; set; }

        public long CheckedAt { get; set; }

        public TimeSpan Interval { get; set; }

        /// <returns>null if nothing is left to poll</returns>
        public TimeSpan? DueIn(TimeProvider clock) =>
            State == ContainerState.Running
            && Volumes.Zip(Checks ?? []).Any(pair => pair is { First.IsWritten: false, Second: not null })
                ? Interval - clock.GetElapsedTime(CheckedAt)
                : null;
    }
}

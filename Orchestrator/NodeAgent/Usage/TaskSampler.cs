using Orchestrator.NodeAgent.Runtime;
using Orchestrator.NodeAgent.Runtime.Usage;
using Orchestrator.NodeAgent.Tasks;

namespace Orchestrator.NodeAgent.Usage;

/// <summary>
/// Measures the running tasks from their cgroups and /proc. The runtime is called once for each container, for its PID.
/// Only a container that is not found in those files needs the runtime's rate-limited stats call. One caller at a time.
/// </summary>
internal sealed class TaskSampler(IContainerRuntime runtime, KernelFiles files, TimeProvider time)
{
    internal const int RuntimeReadsPerSecond = 5;

    /// <summary>One timeout for all runtime calls of a round, so that a hung engine cannot delay the samples.</summary>
    internal static readonly TimeSpan RuntimeTimeout = TimeSpan.FromSeconds(1);

    /// <summary>Rates that the runtime has not refreshed for so long are no longer reported.</summary>
    private static readonly TimeSpan MaxAge = TimeSpan.FromSeconds(30);

    private readonly Dictionary<string, TrackedContainer> _containers = new(StringComparer.Ordinal);
    private readonly long _started = time.GetTimestamp();

    private TimeSpan Now => time.GetElapsedTime(_started);

    public async Task<ImmutableArray<TaskSample>> SampleAsync(
        IEnumerable<TaskRecord> tasks, TimeSpan period, CancellationToken ct)
    {
        TaskRecord[] running =
            [.. tasks.Where(task => task is { Status.State: TaskState.Running, ContainerId.Length: > 0 })];
        Track(running);
        await CallRuntimeAsync(period, ct);
        foreach (var (id, container) in _containers)
            ReadKernel(id, container);
        return [.. running.Select(SampleOf).OfType<TaskSample>().Take(UsageReport.MaxRows)];
    }

    private void Track(TaskRecord[] running)
    {
        var ids = running.SelectMany(task => SidecarsOf(task).Append(task.ContainerId).Append(NetworkOwnerOf(task)))
            .ToHashSet(StringComparer.Ordinal);
        foreach (var id in _containers.Keys)
            if (!ids.Contains(id))
                _containers.Remove(id);
        foreach (var id in ids)
            if (!_containers.ContainsKey(id))
                _containers.Add(id, new TrackedContainer());
    }

    private async Task CallRuntimeAsync(TimeSpan period, CancellationToken ct)
    {
        var unresolved = _containers.Where(pair => pair.Value.Counters is null).OrderBy(pair => pair.Value.CalledAt)
            .ToArray();
        if (unresolved.Length == 0)
            return;
        var pidLookups = unresolved.Where(pair => !pair.Value.NeedsStatsCall);
        var statsCalls = unresolved.Where(pair => pair.Value.NeedsStatsCall)
            .Take((int)Math.Ceiling(period.TotalSeconds * RuntimeReadsPerSecond));
        using var deadline = new Deadline(RuntimeTimeout, time, ct);
        try
        {
            await Parallel.ForEachAsync(
                pidLookups.Concat(statsCalls).OrderBy(pair => pair.Value.CalledAt),
                new ParallelOptions { MaxDegreeOfParallelism = 4, CancellationToken = deadline.Token },
                (pair, token) => CallAsync(pair.Key, pair.Value, token));
        }
        catch (OperationCanceledException) when (!ct.IsCancellationRequested)
        {
            // The containers that were not reached come first in the next round.
        }
    }

    private async ValueTask CallAsync(string id, TrackedContainer container, CancellationToken ct)
    {
        container.CalledAt = Now;
        try
        {
            if (container.NeedsStatsCall)
                container.Rates.Add(await runtime.StatsAsync(id, ct), Now);
            else
                container.Pid = (await runtime.InspectAsync(id, ct))?.Pid ?? 0;
        }
        catch (RuntimeException)
        {
            container.Rates.Reset();
        }
    }

    private void ReadKernel(string id, TrackedContainer container)
    {
        if (container.Pid > 0)
        {
            container.Counters =
                ContainerCounters.Find(files, id, container.Pid, runtime.Kind == NodeDescription.ProcessRuntime);
            (container.Pid, container.NeedsStatsCall) = (0, container.Counters is null);
        }
        if (container.Counters?.Read() is { } reading)
            container.Rates.Add(reading, Now);
        else if (!container.NeedsStatsCall)
        {
            container.Counters = null; // the next round looks up the PID again
            container.Rates.Reset();
        }
    }

    private TaskSample? SampleOf(TaskRecord task)
    {
        var main = _containers[task.ContainerId].Rates;
        if (main.Rates is not { } rates || Now - main.LastAt > MaxAge)
            return null;
        foreach (var sidecar in SidecarsOf(task).Select(id => _containers[id].Rates))
            rates = rates with
            {
                Cpu = rates.Cpu + (sidecar.Rates?.Cpu ?? 0), Memory = rates.Memory + (sidecar.Last?.MemoryBytes ?? 0),
            };
        var network = HasOwnNetwork(task.Assignment)
            ? _containers.GetValueOrDefault(NetworkOwnerOf(task))?.Rates.Rates
            : null;
        return new TaskSample
        {
            TaskId = task.TaskId,
            ServiceId = task.Assignment.ServiceId,
            Rates = rates with { NetworkIn = network?.NetworkIn ?? 0, NetworkOut = network?.NetworkOut ?? 0 },
            Window = Now - main.WindowStart,
        };
    }

    private static IEnumerable<string> SidecarsOf(TaskRecord task) => task.Status.Containers
        .Where(container => container is { State: PodContainerState.Running, ContainerId.Length: > 0 })
        .Select(container => container.ContainerId);

    /// <summary>An engine's stats call reports a pod's traffic only for its pause container.</summary>
    private string NetworkOwnerOf(TaskRecord task) =>
        task.Pod?.Find(PodRole.Pause) is { ContainerId: [_, ..] pause }
        && _containers.GetValueOrDefault(task.ContainerId) is { NeedsStatsCall: true }
            ? pause
            : task.ContainerId;

    /// <summary>False if the task uses the host's or another task's network, where its traffic is counted.</summary>
    private static bool HasOwnNetwork(Assignment task) => task.NodeNetwork != NodeNetworks.Host
        && (task.Shared.IsEmpty
            || !Dependencies.Of(task.ServiceLabels, task.Template.Container.Labels).Any(shared => shared.Network));

    /// <summary>A container's sampling state. Each round, it is in one of three states:
    /// 1. Neither <see cref="Counters"/> nor <see cref="NeedsStatsCall"/>: its PID and then its counters are looked up.
    /// 2. With <see cref="Counters"/>: they are read. If that fails, it returns to state 1.
    /// 3. With <see cref="NeedsStatsCall"/>: no counters were found, so the runtime measures it from now on.</summary>
    private sealed class TrackedContainer
    {
        public CounterRates Rates { get; } = new();

        public ContainerCounters? Counters { get; set; }

        /// <summary>The PID from the runtime. It is reset to 0 after the search for the kernel counters.</summary>
        public int Pid { get; set; }

        public bool NeedsStatsCall { get; set; }

        public TimeSpan CalledAt { get; set; } = TimeSpan.MinValue;
    }
}

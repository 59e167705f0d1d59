using System.Collections.Concurrent;
using Orchestrator.Control.Jobs;
using Orchestrator.Core.Names;

namespace Orchestrator.Manager.Api.TaskAccess;

/// <summary>Tracks this manager's <c>exec --new</c> sessions. Like <c>docker compose run</c>, each has a temporary job.
/// A sweep removes the jobs whose session has ended or whose manager is gone.</summary>
public sealed class OneOffSessions
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(10);

    /// <summary>By the name of the job.</summary>
    private readonly ConcurrentDictionary<string, bool> _open = new(StringComparer.Ordinal);

    public async Task SweepAsync(
        StateStore store, IProposer proposer, NodeId self, TimeProvider time, CancellationToken ct)
    {
        while (true)
        {
            await time.WaitForNextAsync(Interval, ct);
            foreach (var job in OrphanedJobs(store.Current, self))
                await TryRemoveAsync(proposer, job, time, ct);
        }
    }

    internal void Open(string job) => _open[job] = true;

    /// <summary>If the removal fails, the next sweep retries it.</summary>
    internal async Task CloseAsync(ManagerContext manager, string job)
    {
        _open.TryRemove(job, out _);
        if (manager.State.ServiceNamed(job) is { } service)
            await TryRemoveAsync(manager.Proposer, service, manager.Time, CancellationToken.None);
    }

    internal IEnumerable<Service> OrphanedJobs(StateSnapshot state, NodeId self) =>
        from job in FeatureIndex.OneOffs(state)
        where !DetachedJobs.IsDetached(job.Spec)
        let owner = new NodeId(job.Spec.Labels.GetValueOrDefault(OneOffLabels.Manager, ""))
        where owner == self
            ? !_open.ContainsKey(job.Spec.Name)
            : state.Node(owner) is not { IsDown: false, Spec.Role: NodeRole.Manager }
        select job;

    private static async Task TryRemoveAsync(IProposer proposer, Service job, TimeProvider time, CancellationToken ct)
    {
        using var lifetime = new Deadline(Interval, time, ct);
        try
        {
            var removal = Transaction.Of([Change.Delete(job)]) with { At = time.GetUtcNow() };
            await proposer.ProposeAsync(removal, lifetime.Token);
        }
        catch (Exception e) when (e is ProposalException or OperationCanceledException)
        {
            ct.ThrowIfCancellationRequested();
        }
    }
}

using Orchestrator.Raft.Algorithm;

namespace Orchestrator.Raft;

/// <summary>A request to the node's loop other than a proposal.</summary>
internal abstract class NodeRequest(CancellationToken ct)
{
    private readonly TaskCompletionSource _done = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public bool IsCancelled => ct.IsCancellationRequested;

    public Task Outcome => _done.Task;

    /// <summary>When the loop dequeued the request, in ticks.</summary>
    public long TakenAt { get; set; }

    public void Complete() => _done.TrySetResult();

    public void Fail(Exception reason) => _done.TrySetException(reason);

    /// <summary>A read barrier: the local state must include every command acknowledged before the call.</summary>
    internal sealed class Read(CancellationToken ct) : NodeRequest(ct);

    /// <summary>A leader-only change. It completes when its log entry is applied locally.</summary>
    /// <param name="propose">proposes the change, on the loop; may throw <see cref="MembershipException"/></param>
    internal sealed class Change(Func<RaftCore, LogPosition> propose, CancellationToken ct) : NodeRequest(ct)
    {
        public LogPosition Propose(RaftCore core) => propose(core);
    }

    /// <summary>An action that runs directly on the loop.</summary>
    /// <param name="action">may throw <see cref="MembershipException"/></param>
    internal sealed class Call(Action<RaftCore> action, CancellationToken ct) : NodeRequest(ct)
    {
        public void Run(RaftCore core)
        {
            try
            {
                action(core);
                Complete();
            }
            catch (MembershipException e)
            {
                Fail(e);
            }
        }
    }
}

using System.Runtime.ExceptionServices;
using Orchestrator.Raft.Algorithm;
using Orchestrator.Raft.Transport;

namespace Orchestrator.Raft.Library;

/// <summary>Shares a <see cref="RaftCore"/> between the node's loop and the library's threads, and sends its messages
/// in order. Nobody waits for a disk, a peer or the library while holding the lock.</summary>
/// <param name="wake">wakes the node's loop</param>
internal sealed class SharedCore(RaftCore core, MemberId self, IPeerTransport transport, Action wake)
{
    private (Membership? Now, Membership? Before) _connected;
    private volatile ExceptionDispatchInfo? _failure;

    /// <summary>Makes the library run a round of replication. Called outside the lock.</summary>
    public Action StartRound { get; set; } = () => { };

    public Lock Lock { get; } = new();

    public MemberId Self => self;

    /// <summary>An exception is rethrown by the loop, as for <see cref="Call"/>.</summary>
    public T Read<T>(Func<RaftCore, T> read)
    {
        try
        {
            lock (Lock)
                return read(core);
        }
        catch (Exception e)
        {
            Fail(e);
            throw;
        }
    }

    /// <summary>Runs a call of the library. The library would swallow an exception, so the loop rethrows it.</summary>
    public void Call(Action<LibraryPort> call)
    {
        bool isRoundDue, hasWork;
        lock (Lock)
        {
            var before = (core.Role, core.CommitIndex);
            try
            {
                call(core.Library);
            }
            catch (Exception e)
            {
                Fail(e);
                throw;
            }
            Send(core.TakeMessages());
            isRoundDue = core.Library.TakeRoundRequest();
            hasWork = before != (core.Role, core.CommitIndex);
        }
        if (isRoundDue)
            StartRound();
        if (hasWork)
            wake();
    }

    /// <summary>A call that the core answers now or later, under the lock.</summary>
    public Task<T> RequestAsync<T>(Action<LibraryPort, Action<T>> request)
    {
        var answer = new TaskCompletionSource<T>(TaskCreationOptions.RunContinuationsAsynchronously);
        Call(port => request(port, answer.SetResult));
        return answer.Task;
    }

    /// <summary>The loop's pending work. Its messages have already been sent.</summary>
    public Ready TakeReady()
    {
        _failure?.Throw();
        Ready ready;
        bool isRoundDue;
        lock (Lock)
        {
            ready = core.TakeReady();
            Send(ready.Messages);
            isRoundDue = core.Library.TakeRoundRequest();
        }
        if (isRoundDue)
            StartRound();
        return ready;
    }

    private void Fail(Exception e)
    {
        _failure ??= ExceptionDispatchInfo.Capture(e);
        wake();
    }

    /// <summary>A removed member stays connected until its removal commits, which may need its vote.</summary>
    private void Send(ImmutableArray<Message> messages)
    {
        var (now, before) = (core.Membership, core.PreviousMembership);
        if (!ReferenceEquals(_connected.Now, now) || !ReferenceEquals(_connected.Before, before))
            transport.SetPeers(now.Union(before));
        _connected = (now, before);
        foreach (var message in messages)
            transport.Send(message);
    }
}

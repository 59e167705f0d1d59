using Orchestrator.Raft.Algorithm;

namespace Orchestrator.Tests.Unit.Simulation.Raft;

/// <summary>
/// Sends writes and reads, one at a time, to any member. After a timeout or a refusal it retries with the same sequence
/// number, possibly on another member. Sometimes it gives up, and the outcome stays unknown.
/// </summary>
internal sealed class Client(World world, Clients all, int id)
{
    private const double ShareOfReads = 0.4;

    /// <summary>The share of requests sent to a member that believes, maybe wrongly, that it leads.</summary>
    private const double ShareOfLeaders = 0.3;

    private const double ShareThatGivesUp = 0.1;
    private const int MaxPadding = 60;

    private Operation? _operation;
    private MemberProcess? _target;
    private ulong _ticket;
    private int _sequence;
    private int _attempt;
    private bool _hasSentLast;

    public bool IsDone => _operation is null && _hasSentLast;

    public void Begin() => PlanNext();

    /// <summary>Called when a member applies a command of this client.</summary>
    public void Applied(MemberProcess process, Command command)
    {
        if (process != _target || _operation?.Write != command)
            return;
        world.Checker.History.EndWrite(_operation);
        End();
    }

    /// <summary>Called when the member's state is recent enough to serve the read.</summary>
    public void MayRead(MemberProcess process, ulong ticket)
    {
        if (ticket != _ticket || process != _target || _operation is not { Write: null } read)
            return;
        var machine = (Register)process.Applies.Machine;
        world.Checker.History.EndRead(read, machine.Applied.Index, machine.Read(read.Key));
        End();
    }

    public void Refused(MemberProcess process, ulong ticket)
    {
        if (ticket == _ticket && process == _target)
            RetryAfter(world.Random.Next(200, 3000));
    }

    private void PlanNext() => world.Time.After(Pause(), Next);

    private long Pause() => world.Random.Next(1, 2 * world.Profile.ClientPause * (int)Timeline.Tick);

    private void Next()
    {
        if (_hasSentLast)
            return;
        // The last operation is a write to the healed cluster, and it must succeed.
        _hasSentLast = world.IsHealed;
        var key = world.Random.Next(Register.Keys);
        _operation = world.Chance(ShareOfReads) && !world.IsHealed ? new Operation(id, key, null) : new Operation(id, key, NewCommand(key));
        world.Checker.History.Begin(_operation);
        Send();
    }

    private Command NewCommand(int key) =>
        new(id, ++_sequence, key, world.Random.Next(), world.Random.Next(MaxPadding));

    private void Send()
    {
        _attempt++;
        all.Forget(_ticket);
        _ticket = all.NextTicket(this);
        if (_target is not { IsAlive: true } || world.Chance(0.5))
            _target = (world.Chance(ShareOfLeaders) ? world.AnyLeader() : world.AnyMember())?.Process;
        ScheduleTimeout();
        var (ticket, operation, process) = (_ticket, _operation!, _target);
        if (process is null)
            RetryAfter(Timeline.Tick);
        else
            process.Input(() => Send(process, operation, ticket));
    }

    private void Send(MemberProcess process, Operation operation, ulong ticket)
    {
        if (operation.Write is not { } write)
        {
            process.Core.Read(ticket);
            return;
        }
        var result = process.Core.Forward(write.Encode(), ticket);
        world.Trace?.Add($"client {id} asks {process.Member.Id} for {write}: {result}");
        if (result != ProposeResult.Accepted && ticket == _ticket)
            RetryAfter(world.Random.Next(200, 3000));
    }

    private void ScheduleTimeout() => RetryAfter(world.Random.Next(5, 40) * Timeline.Tick);

    private void RetryAfter(long delay)
    {
        var (operation, ticket) = (_operation, _ticket);
        world.Time.After(delay, () =>
        {
            if (_operation is null || operation != _operation || ticket != _ticket)
                return;
            if (_attempt > 2 && !world.IsHealed && world.Chance(ShareThatGivesUp))
                End();
            else
                Send();
        });
    }

    private void End()
    {
        _operation = null;
        _attempt = 0;
        all.Forget(_ticket);
        PlanNext();
    }
}

using System.Diagnostics;
using Orchestrator.Core.Serialization;
using Orchestrator.Core.Transport;
using Orchestrator.NodeAgent.Engines;
using Orchestrator.NodeAgent.Logs;
using Orchestrator.NodeAgent.Networks;
using Orchestrator.NodeAgent.Streams;
using Orchestrator.NodeAgent.Tasks;
using Orchestrator.NodeAgent.Usage;
using Orchestrator.NodeAgent.Volumes;

namespace Orchestrator.NodeAgent.Sessions;

/// <summary>One session with one manager, from the greeting to the end.</summary>
internal sealed class AgentSession(AgentContext agent, AgentSessionContext context, LogStreams logs, TimeSpan ping)
{
    /// <summary>From the connection to the manager's first frame.</summary>
    private static readonly TimeSpan GreetingLimit = TimeSpan.FromSeconds(10);

    private readonly Signal _somethingToSay = new(agent.Clock);
    private readonly TaskCompletionSource<ulong> _term = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>Number of the last set of assignments that was taken; 0 for none.</summary>
    private ulong _version;

    /// <summary>Number of the last set of networks that was taken; 0: the manager has not sent any.</summary>
    private ulong _networks;

    /// <summary>Set by the connected leader: the roster's settings may be those of an earlier one.</summary>
    private volatile bool _acceptsUsage;

    /// <summary>In which the manager leads; completes when it has greeted, and never when it does not say it.</summary>
    public Task<ulong> Term => _term.Task;

    /// <summary>There is a status or a description to send.</summary>
    public void Wake() => _somethingToSay.Set();

    /// <summary>Until the managers remove this node; every other end is an exception.</summary>
    /// <param name="end">is told when nothing is said any more</param>
    /// <exception cref="SessionException">the manager refused, ended the session or lost a frame</exception>
    public async Task RunAsync(ManagerConnection connection, CallEnd end, CancellationToken ct)
    {
        using var session = CancellationTokenSource.CreateLinkedTokenSource(ct);
        using var limit = new CancellationTokenSource(GreetingLimit, agent.Clock);
        using var greeting = CancellationTokenSource.CreateLinkedTokenSource(session.Token, limit.Token);
        using var listening = new CancellationTokenSource();
        var speaking = Task.CompletedTask;
        context.Outbox.Restart();
        context.Lease.Restart();
        context.Volumes.Take(new VolumeRemovalSet()); // each session sends the pending removals again
        try
        {
            using var response = await connection.OpenAsync(
                ClusterPaths.Session,
                (stream, unread) => speaking = end.AfterAsync(PushContent.EndFirstAsync(
                    ended => SpeakAsync(stream, ended), listening, unread, session.Token)),
                EndAsync,
                greeting.Token);
            await using var stream = await response.Content.ReadAsStreamAsync(greeting.Token);
            await GreetAsync(stream, greeting.Token);
            limit.CancelAfter(Timeout.InfiniteTimeSpan);
            await ListenAsync(stream, connection, listening.Token);
        }
        catch (OperationCanceledException) when (limit.IsCancellationRequested && !ct.IsCancellationRequested)
        {
            throw new SessionException($"the manager did not respond within {GreetingLimit.TotalSeconds:0} s");
        }
        catch (OperationCanceledException) when (listening.IsCancellationRequested && !ct.IsCancellationRequested)
        {
            await speaking; // why it ended is its error
            throw;
        }
        finally
        {
            await EndAsync();
            await logs.CloseAsync();
        }

        // What speaks takes from the outbox, which belongs to the next session afterwards.
        async Task EndAsync()
        {
            await session.CancelAsync();
            await speaking.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private async Task GreetAsync(Stream stream, CancellationToken ct)
    {
        if (await ReadAsync(stream, ct) is not SessionSettings settings)
            throw new SessionException("the manager's first frame does not contain the session settings");
        if (context.Roster.IsFormer(settings))
            throw new SessionException($"the manager was leader in term {settings.Term}, but this node knows a leader "
                + $"in term {context.Roster.Settings.Term}") { Leader = "" };
        context.Roster.Succeeded();
        context.Status.Connected();
        Take(settings);
        if (settings.Term > 0)
            _term.TrySetResult(settings.Term);
    }

    private async Task ListenAsync(Stream stream, ManagerConnection connection, CancellationToken ct)
    {
        while (true)
        {
            switch (await ReadAsync(stream, ct))
            {
                case SessionSettings settings:
                    Take(settings);
                    break;
                case NetworkSet set:
                    Take(set);
                    break;
                case TaskFileSet set:
                    context.Worker.Apply(set);
                    break;
                case TaskTokenSet set:
                    context.Worker.Apply(set);
                    break;
                case AssignmentSet set:
                    Take(set);
                    break;
                case VolumeRemovalSet set:
                    context.Volumes.Take(set);
                    break;
                case PluginSet set:
                    agent.PluginHost?.Assign(set.Plugins);
                    break;
                case StatusReceipt receipt:
                    context.Outbox.Acknowledge(receipt.Number);
                    if (context.Lease.Answered(receipt.Number))
                        context.Fence.Release();
                    break;
                case StreamInvitation invitation:
                    context.Streams.Invite(
                        invitation.Manager.Length > 0 ? invitation : invitation with { Manager = connection.Address });
                    break;
                case LogRequest request:
                    logs.Open(request, connection);
                    break;
                case LogCancel cancel:
                    logs.Cancel(cancel.RequestId);
                    break;
                case NodeRemoved:
                    return;
                default:
                    throw new UnreachableException("unknown frame type");
            }
        }
    }

    private static async Task<ManagerMessage> ReadAsync(Stream stream, CancellationToken ct) =>
        await FrameStream.ReadFrameAsync<ManagerMessage>(stream, FrameLimits.FromManager, ct)
        ?? throw new SessionException("the manager ended the session");

    private void Take(SessionSettings settings)
    {
        Invariant.Require(settings.HeartbeatPeriod > TimeSpan.Zero, "the heartbeat period is positive");
        _acceptsUsage = settings.UsagePeriod > TimeSpan.Zero;
        context.Roster.Learn(settings);
        context.SettingsChanged();
        if (settings.HeartbeatPeriod < ping)
            throw new SessionException($"the heartbeat period changed to {settings.HeartbeatPeriod}");
        _somethingToSay.Set();
    }

    private void Take(NetworkSet set)
    {
        var known = Volatile.Read(ref _networks);
        if (!set.Complete && (known == 0 || set.AppliesTo != known))
            throw new SessionException(
                $"missed a network update: received one for version {set.AppliesTo}, have {known}");
        agent.Network.Take(set);
        context.Networks.Take(set);
        Volatile.Write(ref _networks, set.ResultsIn);
        _somethingToSay.Set();
    }

    private void Take(AssignmentSet set)
    {
        if (!set.Follows(_version))
        {
            throw new SessionException(
                $"missed an assignment update: received one for version {set.AppliesTo}, have {_version}");
        }
        context.Worker.Apply(context.Fence.Hold(set));
        context.Fence.Look();
        // Only now does the manager surely count this node as ready.
        if (set.Complete)
            context.Lease.AskAgain();
        _somethingToSay.Set();
        _version = set.ResultsIn;
    }

    private async Task SpeakAsync(Stream stream, CancellationToken ct)
    {
        var said = context.Monitor.Current;
        var inForce = 0UL;
        var usage = context.Usage.Latest;
        var hello = new AgentHello
        {
            Description = said, Files = agent.Files.Sent, SupportsStreams = true, Tls = agent.Identity.Current.Tls,
        };
        await SayAsync(stream, hello, ct);
        // Not by the time of day: a clock that is set back would keep this node silent until it is down.
        var beat = agent.Clock.GetTimestamp();
        while (true)
        {
            if (!ReferenceEquals(said, context.Monitor.Current))
            {
                said = context.Monitor.Current;
                await SayAsync(stream, new AgentDescription { Description = said }, ct);
            }
            // Before the first set it is a number of an earlier session.
            if (Volatile.Read(ref _networks) > 0 && agent.Network.InForce is var reached && reached > inForce)
            {
                inForce = reached;
                await SayAsync(stream, new NetworkReceipt { Number = reached }, ct);
            }
            // Once the session is over, the outbox belongs to the next one.
            ct.ThrowIfCancellationRequested();
            if (context.Outbox.Take() is { } statuses)
                await SayAsync(stream, statuses, ct);
            if (context.Lease.DueIn() <= TimeSpan.Zero)
            {
                var question = context.Outbox.Ask();
                context.Lease.Asked(question.Number);
                await SayAsync(stream, question, ct);
            }
            if (_acceptsUsage && agent.Network.TakeDemand() is { IsEmpty: false } services)
                await SayAsync(stream, new ActivationRequest { Services = services }, ct);
            if (_acceptsUsage && context.Usage.Latest is { } sampled && !ReferenceEquals(sampled, usage))
            {
                usage = sampled;
                await SayAsync(stream, sampled, ct);
            }
            var due = context.Roster.Settings.HeartbeatPeriod - agent.Clock.GetElapsedTime(beat);
            if (due <= TimeSpan.Zero)
            {
                beat = agent.Clock.GetTimestamp();
                await SayAsync(stream, new AgentHeartbeat(), ct);
                continue;
            }
            TimeSpan[] waits = [due, context.Outbox.DueIn() ?? due, context.Lease.DueIn() ?? due];
            await _somethingToSay.WaitAsync(waits.Min(), ct);
        }
    }

    private static async Task SayAsync(Stream stream, AgentMessage message, CancellationToken ct) =>
        await FrameStream.WriteFrameAsync(stream, message, ct);
}

/// <summary>What a session brings together.</summary>
internal sealed record AgentSessionContext(
    Worker Worker, StatusOutbox Outbox, EngineMonitor Monitor, ManagerRoster Roster)
{
    public SessionStatus Status { get; init; } = new();

    public required KnownNetworks Networks { get; init; }

    public required ManagerLease Lease { get; init; }

    public required Fence Fence { get; init; }

    public required VolumeAgent Volumes { get; init; }

    public required StreamServer Streams { get; init; }

    public required UsageSampler Usage { get; init; }

    /// <summary><see cref="ManagerRoster.Settings"/> is new.</summary>
    public required Action SettingsChanged { get; init; }
}

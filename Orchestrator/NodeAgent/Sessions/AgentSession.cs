using System.Diagnostics;
using Orchestrator.Core.Serialization;
using Orchestrator.Core.Transport;
using Orchestrator.NodeAgent.Engines;
using Orchestrator.NodeAgent.Networks;
using Orchestrator.NodeAgent.Streams;
using Orchestrator.NodeAgent.Tasks;
using Orchestrator.NodeAgent.Usage;
using Orchestrator.NodeAgent.Volumes;

namespace Orchestrator.NodeAgent.Sessions;

/// <summary>
/// A bidirectional stream to one manager, on which the agent receives assignments, and sends statuses and heartbeats.
/// Exclusive tasks (never two per slot) need a lease from the leader, without which the node fences (stops) them.
/// </summary>
internal sealed class AgentSession(AgentContext agent, AgentSessionContext context, TimeSpan pingInterval)
{
    /// <summary>From the connection to the manager's first frame.</summary>
    private static readonly TimeSpan HandshakeTimeout = TimeSpan.FromSeconds(10);

    private readonly Signal _sendSignal = new(agent.Clock);
    private readonly TaskCompletionSource<ulong> _term = new(TaskCreationOptions.RunContinuationsAsynchronously);

    // The versions of the last applied assignment set and network update; 0 for none.
    private ulong _assignmentVersion;
    private ulong _networkVersion;

    /// <summary>The manager has accepted the session. Usage reports and activation requests wait for this, because a
    /// follower would discard them.</summary>
    private volatile bool _isAccepted;

    /// <summary>The leader's Raft term, from its first frame.</summary>
    public Task<ulong> Term => _term.Task;

    public void Wake() => _sendSignal.Set();

    /// <summary>Returns when the managers remove this node. Any other end of the session throws.</summary>
    /// <param name="watchdog">detects an HTTP/2 call that hangs after the send loop has ended</param>
    /// <exception cref="SessionException">the manager rejected or ended the session, or a frame was lost</exception>
    public async Task RunAsync(ManagerConnection connection, CallWatchdog watchdog, CancellationToken ct)
    {
        // Cancelling "session" ends the send loop, which then cancels "receiving".
        using var session = CancellationTokenSource.CreateLinkedTokenSource(ct);
        using var handshake = new Deadline(HandshakeTimeout, agent.Clock, session.Token);
        using var receiving = new CancellationTokenSource();
        var sending = Task.CompletedTask; // the send loop, once the HTTP client has called StartSending
        context.Outbox.Restart();
        context.Lease.Restart();
        context.Volumes.Apply(new VolumeRemovalSet()); // each session sends the pending removals again
        try
        {
            using var response =
                await connection.OpenAsync(ClusterPaths.Session, StartSending, EndAsync, handshake.Token);
            await using var stream = await response.Content.ReadAsStreamAsync(handshake.Token);
            await HandshakeAsync(stream, handshake.Token);
            handshake.Suspend();
            await ReceiveLoopAsync(stream, connection, receiving.Token);
        }
        catch (OperationCanceledException) when (handshake.HasExpired && !ct.IsCancellationRequested)
        {
            throw new SessionException($"the manager did not respond within {HandshakeTimeout.TotalSeconds:0} s");
        }
        catch (OperationCanceledException) when (receiving.IsCancellationRequested && !ct.IsCancellationRequested)
        {
            await sending; // rethrows the send loop's error
            throw;
        }
        finally
        {
            await EndAsync();
        }

        Task StartSending(Stream body, CancellationToken closedByManager) => sending = watchdog.WatchBodyAsync(
            PushContent.WriteBodyAsync(token => SendLoopAsync(body, token), receiving, closedByManager, session.Token));

        // Wait for the send loop, because the next session takes over the outbox.
        async Task EndAsync()
        {
            await session.CancelAsync();
            await sending.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private async Task HandshakeAsync(Stream stream, CancellationToken ct)
    {
        if (await ReadAsync(stream, ct) is not SessionSettings settings)
            throw new SessionException("the manager's first frame does not contain the session settings");
        if (context.Managers.IsStale(settings))
            throw new SessionException($"the manager was leader in term {settings.Term}, but this node knows a leader "
                + $"in term {context.Managers.Settings.Term}") { Leader = "" }; // the leader's address is unknown
        context.Managers.RecordSuccess();
        context.Status.Connected();
        Apply(settings);
        _term.TrySetResult(settings.Term);
    }

    private async Task ReceiveLoopAsync(Stream stream, ManagerConnection connection, CancellationToken ct)
    {
        while (true)
        {
            switch (await ReadAsync(stream, ct))
            {
                case SessionSettings settings:
                    Apply(settings);
                    break;
                case NetworkUpdate update:
                    Apply(update);
                    break;
                case SecretOrConfigSet set:
                    context.Worker.Apply(set);
                    break;
                case TaskTokenSet set:
                    context.Worker.Apply(set);
                    break;
                case AssignmentSet set:
                    Apply(set);
                    break;
                case VolumeRemovalSet set:
                    context.Volumes.Apply(set);
                    break;
                case PluginSet set:
                    agent.PluginHost?.Assign(set.Plugins);
                    break;
                case StatusAck ack:
                    context.Outbox.Acknowledge(ack.Number);
                    // Until the complete assignment set arrives, a held task may already have a replacement.
                    if (context.Lease.Acknowledge(ack.Number) && _assignmentVersion > 0)
                        context.Fence.StartHeldTasks();
                    break;
                case StatusRequest:
                    context.Outbox.RequestConfirmation();
                    break;
                case DialBackMessage dialBack: // a manager asks this agent to open a stream to it
                    context.Streams.QueueDialBack(
                        dialBack.Manager.Length > 0 ? dialBack : dialBack with { Manager = connection.Address });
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

    private void Apply(SessionSettings settings)
    {
        Invariant.Require(settings.HeartbeatPeriod > TimeSpan.Zero, "the heartbeat period is positive");
        _isAccepted = true;
        context.Managers.Update(settings);
        context.SettingsChanged();
        if (settings.HeartbeatPeriod < pingInterval) // only a new connection can have a shorter ping interval
            throw new SessionException($"the heartbeat period changed to {settings.HeartbeatPeriod}");
        _sendSignal.Set();
    }

    private void Apply(NetworkUpdate update)
    {
        var known = Volatile.Read(ref _networkVersion);
        if (!update.Complete && (known == 0 || update.AppliesTo != known))
            throw new SessionException(
                $"missed a network update: received one for version {update.AppliesTo}, have {known}");
        agent.Network.Receive(update);
        context.Networks.Apply(update);
        Volatile.Write(ref _networkVersion, update.ResultsIn);
        _sendSignal.Set();
    }

    private void Apply(AssignmentSet set)
    {
        if (!set.Follows(_assignmentVersion))
            throw new SessionException(
                $"missed an assignment update: received one for version {set.AppliesTo}, have {_assignmentVersion}");
        context.Worker.Apply(context.Fence.Hold(set)); // exclusive tasks do not start until there is a lease
        context.Fence.Check();
        // Only after a complete set is the manager certain to consider this node ready.
        if (set.Complete)
            context.Lease.RenewNow();
        _sendSignal.Set();
        _assignmentVersion = set.Number;
    }

    private async Task SendLoopAsync(Stream stream, CancellationToken ct)
    {
        var reported = context.Monitor.Current;
        var acknowledged = 0UL;
        var usage = context.Usage.Latest;
        var hello = new AgentHello
        {
            Description = reported, Files = agent.Files.ReceivedIds, SupportsStreams = true,
            Tls = agent.Identity.Current.Tls, ConfirmsStatuses = true,
        };
        await SendAsync(stream, hello, ct);
        // Use the monotonic clock: setting the wall clock back would delay heartbeats until the node is marked down.
        var lastHeartbeat = agent.Clock.GetTimestamp();
        while (true)
        {
            if (!ReferenceEquals(reported, context.Monitor.Current))
            {
                reported = context.Monitor.Current;
                await SendAsync(stream, new AgentDescription { Description = reported }, ct);
            }
            // Until the first network update arrives, the applied version is an earlier session's.
            var applied = Volatile.Read(ref _networkVersion) > 0 ? agent.Network.Applied : 0;
            if (applied > acknowledged)
            {
                acknowledged = applied;
                await SendAsync(stream, new NetworkAck { Number = applied }, ct);
            }
            await SendPendingAsync(stream, ct);
            if (_isAccepted && context.Usage.Latest is { } sampled && !ReferenceEquals(sampled, usage))
            {
                usage = sampled;
                await SendAsync(stream, sampled, ct);
            }
            var due = agent.Clock.UntilNext(context.Managers.Settings.HeartbeatPeriod, lastHeartbeat)
                - agent.Clock.GetElapsedTime(lastHeartbeat);
            if (due <= AlignedTime.Tolerance)
            {
                lastHeartbeat = agent.Clock.GetTimestamp();
                await SendAsync(stream, new AgentHeartbeat(), ct);
                continue;
            }
            TimeSpan[] waits = [due, context.Outbox.DueIn() ?? due, context.Lease.DueIn() ?? due];
            await _sendSignal.WaitAsync(waits.Min(), ct);
        }
    }

    private async Task SendPendingAsync(Stream stream, CancellationToken ct)
    {
        // Once the session is over, the outbox belongs to the next one.
        ct.ThrowIfCancellationRequested();
        if (context.Outbox.Take() is { } statuses)
            await SendAsync(stream, statuses, ct);
        if (context.Outbox.TakeConfirmation() is { } confirmation)
            await SendAsync(stream, confirmation, ct);
        if (context.Lease.DueIn() <= TimeSpan.Zero)
        {
            var renewal = context.Outbox.CreateRenewal();
            context.Lease.OnRenewalSent(renewal.Number);
            await SendAsync(stream, renewal, ct);
        }
        if (_isAccepted && agent.Network.TakeActivationRequests() is { IsEmpty: false } services)
            await SendAsync(stream, new ActivationRequest { Services = services }, ct);
    }

    private static async Task SendAsync(Stream stream, AgentMessage message, CancellationToken ct) =>
        await FrameStream.WriteFrameAsync(stream, message, ct);
}

internal sealed record AgentSessionContext(
    Worker Worker, StatusOutbox Outbox, EngineMonitor Monitor, ManagerList Managers)
{
    public SessionStatus Status { get; init; } = new();

    public required KnownNetworks Networks { get; init; }

    public required ManagerLease Lease { get; init; }

    public required Fence Fence { get; init; }

    public required VolumeAgent Volumes { get; init; }

    public required StreamServer Streams { get; init; }

    public required UsageSampler Usage { get; init; }

    public required Action SettingsChanged { get; init; }
}

using System.IO.Pipelines;
using Microsoft.Extensions.Logging;
using Orchestrator.Core.Serialization;
using Orchestrator.Manager.Upgrades;

namespace Orchestrator.Manager.Sessions;

/// <summary>Serves one session: reads the agent's messages, and sends the messages queued for it.</summary>
internal sealed partial class SessionRunner(NodeSession session, SessionsContext context, ILogger logger)
{
    /// <summary>The timeout per frame. A slower agent is disconnected, and resyncs when it reconnects.</summary>
    private static readonly TimeSpan WriteTimeout = TimeSpan.FromSeconds(15);

    /// <summary>Shorter than any heartbeat timeout.</summary>
    private static readonly TimeSpan TouchInterval = TimeSpan.FromMilliseconds(100);

    /// <returns>when the session ends: true if all messages were sent, false if it was abandoned</returns>
    public async Task<bool> RunAsync(PipeReader input, Stream output, CancellationToken ct)
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(ct);
        var watcher = new SessionWatcher(session, context);
        session.TrySend(watcher.Settings);
        context.Sessions.MarkStarted(session);
        var receiving = EndReasonAsync(ReceiveAsync(input, watcher, stop.Token), "closed by the agent");
        var sendLoop = SendAsync(output, stop.Token);
        var sending = EndReasonAsync(sendLoop, "all messages were sent");
        var watching = EndReasonAsync(watcher.RunAsync(stop.Token), "no more messages to send");

        // The watcher only queues its last message, so wait for the sender instead.
        var first = await Task.WhenAny(session.Closed, receiving, sending);
        var why = await first;
        context.Sessions.Remove(session, why);
        await stop.CancelAsync();
        await Task.WhenAll(receiving, sending, watching);
        LogEnded(logger, session.Node, why);
        return first == sending && sendLoop.IsCompletedSuccessfully;
    }

    private async Task ReceiveAsync(PipeReader input, SessionWatcher watcher, CancellationToken ct)
    {
        HeldReports? held = null;
        while (true)
        {
            // The long wait for a message is here, not in a nested async call. That call would allocate a state
            // machine for every message, and keep it long enough to survive a GC.
            var arrived = await input.ReadAsync(ct);
            var message = await FrameStream.ReadFrameAsync<AgentMessage>(input, arrived, FrameLimits.FromAgent, ct);
            if (message is null)
                break;
            context.Sessions.Touch(session.Node);
            // A node whose state is Unknown (suspected down) must become ready again.
            if (context.State.Node(session.Node) is { Status.State: NodeState.Unknown })
                session.Wake();
            var isMigrated = context.Migrated.Task.IsCompleted;
            if (isMigrated && held?.Take() is { } earlier)
                await StoreReportAsync(earlier, ct);
            if (message is StatusConfirmation || OutdatedAgents.CountsAsConfirmation(message, session.Hello))
                context.Confirmations.Confirm(session);
            switch (message)
            {
                case AgentHello hello:
                    watcher.OnHello(hello);
                    break;
                case AgentMessage when !watcher.HasHello:
                    throw new InvalidDataException("the first message of the session is not a hello message");
                case AgentDescription described:
                    watcher.OnDescription(described.Description);
                    break;
                case AgentHeartbeat when session.Networks.IsBehind(context.Table):
                    // No change affected this node, but its last view keeps old routes in memory until it is refreshed.
                    session.Wake();
                    break;
                case NetworkAck ack:
                    session.Networks.Acknowledge(ack.Number);
                    // Releases the task stops that were delayed until this node had the new routes.
                    context.DelayedStops.Acknowledge(session.Node, session.Networks.AppliedVersion);
                    break;
                case UsageReport usage:
                    context.Usage.Add(session.Node, usage);
                    break;
                case ActivationRequest request: // scale from zero
                    foreach (var service in request.Services)
                        if (service.Value is not null && context.State.Service(service) is not null)
                            context.Dispatch.Activate(service);
                    break;
                case AgentStatusReport { Updates.IsEmpty: false } report when !isMigrated:
                    (held ??= new()).Add(report);
                    break;
                case AgentStatusReport report:
                    await StoreReportAsync(report, ct);
                    break;
            }
        }
        RecordClose();
    }

    /// <summary>Keeps the node's heartbeat fresh while the report waits for Raft.</summary>
    private async Task StoreReportAsync(AgentStatusReport report, CancellationToken ct)
    {
        var adding = context.Statuses.AddAsync(session, report, ct).AsTask();
        while (!adding.IsCompleted)
        {
            await Task.WhenAny(adding, Task.Delay(TouchInterval, context.Dispatch.Time, ct));
            context.Sessions.Touch(session.Node);
        }
        await adding;
    }

    /// <summary>Tells the failure detector that the node's side ended the session, unless this manager did.</summary>
    private void RecordClose()
    {
        if (!session.Closed.IsCompleted)
            context.Sessions.RecordClose(session);
    }

    private async Task SendAsync(Stream output, CancellationToken ct)
    {
        using var deadline = new Deadline(Timeout.InfiniteTimeSpan, context.Dispatch.Time, ct);
        await foreach (var message in session.Outbound.Reader.ReadAllAsync(ct))
        {
            try
            {
                var writing = FrameStream.WriteFrameAsync(output, message, deadline.Token);
                if (!writing.IsCompleted)
                    deadline.Restart(WriteTimeout);
                await writing;
                deadline.Suspend();
            }
            catch (OperationCanceledException) when (!ct.IsCancellationRequested)
            {
                throw new TimeoutException(
                    $"the agent is not reading: sending a message timed out after {WriteTimeout.TotalSeconds:0} s");
            }
        }
    }

    /// <summary>Wraps each of the session's loops, so that a failure ends only one session.</summary>
    private async Task<string> EndReasonAsync(Task loop, string normalReason)
    {
        try
        {
            await loop;
            return normalReason;
        }
        catch (OperationCanceledException)
        {
            RecordClose();
            return "the connection was closed";
        }
        catch (IOException e)
        {
            RecordClose();
            return CloseWith($"the connection was lost: {e.Message}");
        }
        catch (Exception e)
        {
            LogFailed(logger, e, session.Node, e.Message);
            return CloseWith(e.Message);
        }
    }

    private string CloseWith(string why)
    {
        session.Close(why);
        return why;
    }

    [LoggerMessage(LogLevel.Information, "The session of node {Node} has ended: {Why}")]
    private static partial void LogEnded(ILogger logger, NodeId node, string why);

    [LoggerMessage(LogLevel.Warning, "The session of node {Node} was closed: {Why}")]
    private static partial void LogFailed(ILogger logger, Exception e, NodeId node, string why);
}

using System.Net.Sockets;
using Microsoft.Extensions.Logging;
using Orchestrator.Core.Logging;
using Orchestrator.Core.Transport;

namespace Orchestrator.NodeAgent.Sessions;

/// <summary>Maintains a session with a manager. Tasks keep running while there is none.</summary>
internal sealed partial class SessionLoop(AgentContext agent, AgentSessionContext context)
    : IDisposable
{
    /// <summary>Pings detect a frozen or unreachable manager, which is unlikely for an in-process one.</summary>
    private static readonly TimeSpan LocalPingInterval = TimeSpan.FromSeconds(30);

    private readonly ILogger _log = agent.Loggers.For("Agents.Sessions.SessionLoop");
    private readonly ClusterConnector _connector = ClusterConnector.ForNode(agent.Identity, agent.Clock);
    private readonly Lock _lock = new();
    private readonly SemaphoreSlim _sessionLock = new(1, 1);
    private AgentSession? _session;
    private CancellationTokenSource? _sessionCancellation;
    private bool _isPaused;
    private volatile bool _isRemoved;
    private string _lastError = "";

    /// <summary>This node was removed from the cluster and no longer reports to the managers.</summary>
    public bool IsRemoved => _isRemoved;

    /// <summary>Called when a session could not be opened, or broke.</summary>
    public Action<Exception> Failed { private get; init; } = static _ => { };

    public void Wake() => Volatile.Read(ref _session)?.Wake();

    /// <summary>Restarts the session after this node's certificate has changed.</summary>
    public void Reconnect()
    {
        lock (_lock)
            _sessionCancellation?.CancelSoon();
    }

    /// <summary>Ends the session, and opens none until <see cref="Resume"/>.</summary>
    public async Task PauseAsync(CancellationToken ct)
    {
        lock (_lock)
        {
            _isPaused = true;
            _sessionCancellation?.CancelSoon();
        }
        await _sessionLock.WaitAsync(ct);
        _sessionLock.Release();
    }

    public void Resume()
    {
        lock (_lock)
            _isPaused = false;
    }

    public void Dispose() => _sessionLock.Dispose();

    /// <summary>Runs until cancelled, or until the managers remove this node.</summary>
    public async Task RunAsync(CancellationToken ct)
    {
        while (!await RunUntilDisconnectedAsync(ct))
        {
            agent.Network.OnSessionLost();
            await Task.Delay(context.Managers.RecordFailure(agent.Randomness.Next()), agent.Clock, ct);
        }
        _isRemoved = true;
        LogRemoved();
        agent.Options.NodeRemoved();
    }

    /// <returns>true if the managers have removed this node; false to reconnect</returns>
    private async Task<bool> RunUntilDisconnectedAsync(CancellationToken ct)
    {
        if (context.Managers.Current is not { } manager)
        {
            ReportFailure("(none)", "no manager address is known", null);
            return false;
        }
        using var current = CancellationTokenSource.CreateLinkedTokenSource(ct);
        using var permit = await _sessionLock.AcquireAsync(ct);
        try
        {
            if (!TryBegin(current))
                return false;
            await RunSessionAsync(manager, current.Token);
            return true;
        }
        catch (SessionException e) when (e.IsRemoved)
        {
            return true;
        }
        catch (OperationCanceledException) when (!ct.IsCancellationRequested)
        {
            return false;
        }
        catch (Exception e) when (e is not OperationCanceledException)
        {
            // A failure during shutdown is not reported.
            ct.ThrowIfCancellationRequested();
            if (e is SessionException { Leader: { } leader })
                context.Managers.RecordRedirect(leader);
            ReportFailure(manager, PeerException.FindIn(e)?.Message ?? e.Message, e as SessionException);
            Failed(e);
            if (!IsExpected(e))
                LogInternalError(manager, e);
            return false;
        }
        finally
        {
            lock (_lock)
                _sessionCancellation = null;
        }
    }

    private bool TryBegin(CancellationTokenSource current)
    {
        lock (_lock)
        {
            if (!_isPaused)
                _sessionCancellation = current;
            return !_isPaused;
        }
    }

    /// <summary>Returns only when the managers remove this node. Any other end of the session throws.</summary>
    private async Task RunSessionAsync(string manager, CancellationToken ct)
    {
        var ping = context.Managers.PingInterval;
        using var lifetime = CancellationTokenSource.CreateLinkedTokenSource(ct);
        var session = new AgentSession(agent, context, ping);
        Volatile.Write(ref _session, session);
        var watching = WatchAsync(session, manager, lifetime);
        try
        {
            var watchdog = new CallWatchdog(agent.Clock);
            await watchdog.RunAsync(
                async token =>
                {
                    var interval = manager == agent.Options.LocalManager ? LocalPingInterval : ping;
                    using var connection =
                        new ManagerConnection(manager, _connector, interval, context.Managers.ConnectTimeout);
                    await session.RunAsync(connection, watchdog, token);
                },
                lifetime.Token);
        }
        catch (Exception e) when (e is OperationCanceledException or IOException
            && lifetime.IsCancellationRequested && !ct.IsCancellationRequested)
        {
            var leader = await watching; // besides ct, only the leader watch cancels the lifetime
            throw new SessionException($"the manager at {leader} is now the leader") { Leader = leader };
        }
        finally
        {
            await lifetime.CancelAndWaitAsync(watching);
        }
    }

    /// <summary>Ends the session when another manager becomes leader.</summary>
    /// <returns><c>ip:port</c> of the new leader</returns>
    private async Task<string> WatchAsync(AgentSession session, string manager, CancellationTokenSource lifetime)
    {
        try
        {
            var term = await session.Term.WaitAsync(lifetime.Token);
            var watch = new LeaderWatch(agent, context.Managers, _connector);
            return await watch.WaitForChangeAsync(manager, term, lifetime.Token);
        }
        finally
        {
            lifetime.CancelSoon();
        }
    }

    /// <summary>Expected network failures. Anything else is a bug in the agent or the manager.</summary>
    private static bool IsExpected(Exception e) => e is SessionException or PeerException or HttpRequestException
        or IOException or InvalidDataException or SocketException or InvariantException or FormatException;

    private void ReportFailure(string manager, string error, SessionException? rejection)
    {
        context.Status.Failed(manager, error, rejection);
        if (error == _lastError)
            LogStillFailing(manager, error);
        else
            LogEnded(manager, error);
        _lastError = error;
    }

    [LoggerMessage(Level = LogLevel.Warning,
        Message = "no session with the manager at {Manager}: {Error}. Retrying; tasks keep running")]
    private partial void LogEnded(string manager, string error);

    [LoggerMessage(Level = LogLevel.Debug, Message = "still no session with the manager at {Manager}: {Error}")]
    private partial void LogStillFailing(string manager, string error);

    [LoggerMessage(Level = LogLevel.Error,
        Message = "an internal error in swarmnet ended the session with the manager at {Manager}, reconnecting")]
    private partial void LogInternalError(string manager, Exception e);

    [LoggerMessage(Level = LogLevel.Warning, Message = "this node was removed from its cluster")]
    private partial void LogRemoved();
}

using Microsoft.Extensions.Logging;
using Orchestrator.Core.Logging;
using Orchestrator.Executable.Clustering;
using Orchestrator.Executable.Composition;
using Orchestrator.Executable.Configuration;
using Orchestrator.Executable.DaemonHost;
using Orchestrator.Manager.Api.Doctor;
using Orchestrator.NodeAgent.Discovery;

namespace Orchestrator.Executable.Discovery;

/// <summary>Finds managers through a discovery source, such as a file, to join a cluster or to reconnect to it. Also
/// registers a manager in that source. No other part of the daemon waits for these loops.</summary>
internal sealed partial class NodeDiscovery : IAsyncDisposable
{
    private static readonly Backoff JoinBackoff = new(TimeSpan.FromSeconds(1), TimeSpan.FromSeconds(30));
    private static readonly Backoff SearchBackoff = new(TimeSpan.FromSeconds(1), TimeSpan.FromSeconds(5));

    /// <summary>The known managers are tried first for this long. Most elections end within it.</summary>
    private static readonly TimeSpan SessionGrace = TimeSpan.FromSeconds(2);

    private static readonly TimeSpan DiagnoseTimeout = TimeSpan.FromSeconds(8);

    private readonly LocalNode _node;
    private readonly HostContext _context;
    private readonly DiscoverySettings _settings;
    private readonly StoredNodeFile _stateFile;
    private readonly ILogger _logger;
    private readonly IDiscoverySource _source;
    private readonly ManagerSearch _search;
    private readonly SearchRetry _joinRetry;
    private readonly SearchRetry _reconnectRetry;
    private readonly RegistrationLoop? _registration;
    private readonly LoopGroup _loops;

    private NodeDiscovery(LocalNode node, DiscoverySettings settings, HostContext context)
    {
        (_node, _settings, _context) = (node, settings, context);
        _stateFile = new StoredNodeFile(context.Options.DataDirectory);
        _logger = context.Logging.For("NodeMembership.NodeDiscovery");
        _loops = new LoopGroup(context, _logger);
        _source = DiscoverySources.Create(settings, context.Plugins, context.Time);
        _search = new ManagerSearch(_source, settings.Url, context.Time);
        ImmutableArray<string> files = settings.Scheme == "file" ? [settings.Location] : [];
        _reconnectRetry = new SearchRetry("find the managers", SearchBackoff, files, context.Time, _logger);
        _joinRetry = new SearchRetry(
            "join a cluster", JoinBackoff, context.Options.JoinTokenFile is { } token ? files.Add(token) : files,
            context.Time, _logger);
        if (_source is IManagerRegistry registry)
            _registration = new RegistrationLoop(registry, Registration, settings.Ttl, context.Time, _logger);
    }

    /// <returns>null if discovery is not configured</returns>
    public static NodeDiscovery? Start(LocalNode node, HostContext context)
    {
        if (context.Options.Discovery is not { } settings)
            return null;
        var discovery = new NodeDiscovery(node, settings, context);
        node.DiagnoseDiscovery = discovery.DiagnoseAsync;
        discovery._loops.Start("discovery", discovery.RunAsync);
        if (discovery._registration is { } registration)
            discovery._loops.Start("registration", registration.RunAsync);
        return discovery;
    }

    public async ValueTask DisposeAsync()
    {
        await _loops.DisposeAsync();
        if (_source is IAsyncDisposable source)
            await source.DisposeAsync();
    }

    private async Task RunAsync(CancellationToken ct)
    {
        var time = _context.Time;
        var lastConnectedAt = time.GetTimestamp();
        var reportedLeaving = false;
        var tokenFile = _context.Options.JoinTokenFile; // only a host that has one joins automatically
        while (true)
        {
            if (_node.Current is { } current)
            {
                reportedLeaving = false;
                if (current.Agent.HasSession)
                    lastConnectedAt = time.GetTimestamp();
                else if (time.GetElapsedTime(lastConnectedAt) >= SessionGrace)
                    await SearchAsync(current, ct);
            }
            else if (tokenFile is not null && _stateFile.IsNewHost)
            {
                reportedLeaving = false; // the node may join and leave again before the next check
                LogJoining(tokenFile, _settings.Url);
                var join = new UnattendedJoin(_node, tokenFile, _search, time);
                await _joinRetry.RunAsync(() => _stateFile.IsNewHost, join.TryAsync, ct);
                lastConnectedAt = time.GetTimestamp();
            }
            else if (tokenFile is not null && !reportedLeaving && _stateFile.HasLeft)
            {
                reportedLeaving = true;
                LogHasLeft(_stateFile.FormerPath);
            }
            await Task.Delay(SearchRetry.PollInterval, time, ct);
        }
    }

    private Task SearchAsync(RunningNode current, CancellationToken ct) => _reconnectRetry.RunAsync(
        () => _node.Current == current && !current.Agent.HasSession,
        new Rediscovery(current, _search, _context.Time, _logger).TryAsync, ct);

    private ManagerRegistration? Registration() => _node.Current is { Manager: { } manager } current
        ? new ManagerRegistration(current.State.NodeId, manager.Address)
        : null;

    /// <summary>Queries the source for a diagnosis, so that a fault is found before a node depends on it.</summary>
    private async Task<DiscoveryDiagnostics> DiagnoseAsync(CancellationToken ct)
    {
        var joins = _context.Options.JoinTokenFile is not null;
        var diagnostics = new DiscoveryDiagnostics
        {
            Url = _settings.Url,
            JoinProblem = joins && _stateFile.IsNewHost ? _joinRetry.Problem : null,
            FormerNodeFile = joins && _stateFile.HasLeft ? _stateFile.FormerPath : null,
            LeaderSearchProblem = _reconnectRetry.Problem,
            RegistrationProblem = _registration?.Problem ?? "",
        };
        using var deadline = new Deadline(DiagnoseTimeout, _context.Time, ct);
        try
        {
            var listed = await _source.ListAsync(deadline.Token);
            return diagnostics with { AddressCount = listed.Addresses.Length, IgnoredEntries = listed.Ignored };
        }
        catch (DiscoveryException e)
        {
            return diagnostics with { Error = e.Message };
        }
        catch (OperationCanceledException) when (!ct.IsCancellationRequested)
        {
            return diagnostics with { Error = $"no response within {DiagnoseTimeout.TotalSeconds:0} s" };
        }
    }

    [LoggerMessage(LogLevel.Information, "joining a cluster with the token in {File}, through {Url}")]
    private partial void LogJoining(string file, string url);

    [LoggerMessage(LogLevel.Warning, "this host left its cluster or was removed, so it does not join automatically. "
        + "To join again, delete {File} or run swarmnet join")]
    private partial void LogHasLeft(string file);
}

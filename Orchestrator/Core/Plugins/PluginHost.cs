using System.Runtime.CompilerServices;
using System.Runtime.Versioning;
using Microsoft.Extensions.Logging;
using Orchestrator.Core.Model;
using Orchestrator.Core.Primitives;

namespace Orchestrator.Core.Plugins;

/// <summary>Owns a <see cref="PluginRunner"/> per plugin. Only CallAsync and DisposeAsync wait for one.</summary>
[SupportedOSPlatform("linux")]
public sealed class PluginHost(PluginHostOptions options, TimeProvider time, ILogger log) : IPlugins, IAsyncDisposable
{
    private readonly PluginDirectory _directory = new(options.PluginDirectory);
    private readonly Lock _lock = new();
    private readonly List<PluginRunner> _locals = [];

    /// <summary>By plugin name. A new runner waits for this stop, because it uses the same socket.</summary>
    private readonly Dictionary<string, Task> _previousRunnerStops = new(StringComparer.Ordinal);

    private volatile RunnerSet _current = new([]);
    private ImmutableArray<PluginRecord> _assigned = [];
    private ImmutableArray<PluginRecord>? _fromRaftState;
    private int _localCount;
    private bool _isDisposed;

    /// <summary>The plugins that the cluster has enabled for this node.</summary>
    public ImmutableArray<PluginReport> ClusterPlugins => [.. _current.Runners.Select(runner => runner.Report)];

    /// <summary>The plugins that this host's own settings require, such as for discovery.</summary>
    public ImmutableArray<PluginReport> Local
    {
        get
        {
            lock (_lock)
                return [.. _locals.Select(runner => runner.Report)];
        }
    }

    public static string NoResponse(TimeSpan limit) => $"no response within {DurationSyntax.Format(limit)}";

    /// <summary>Sets the plugins that the agent's session has delivered.</summary>
    public void Assign(ImmutableArray<PluginRecord> plugins)
    {
        lock (_lock)
        {
            _assigned = plugins;
            Reconcile();
        }
    }

    /// <summary>Sets the plugins from a manager's Raft state, which take precedence over the assigned ones.</summary>
    /// <param name="plugins">null when the node stops being a manager</param>
    public void SetFromRaftState(ImmutableArray<PluginRecord>? plugins)
    {
        lock (_lock)
        {
            _fromRaftState = plugins;
            Reconcile();
        }
    }

    /// <param name="name">empty for all plugins</param>
    public ImmutableArray<PluginReport> Inspect(string name)
    {
        var clusterPlugins = ClusterPlugins;
        var names = name.Length > 0 ? [name] : _directory.Names().Union(clusterPlugins.Select(report => report.Name));
        return
        [
            .. from found in names.Select(_directory.Inspect)
               let running = clusterPlugins.FirstOrDefault(report => report.Name == found.Name)
               select running is null ? found : running with
               {
                   Manifest = found.Manifest ?? running.Manifest,
                   FileError = found.Error,
                   Error = running.Phase == PluginPhase.Running && found.Error.Length > 0
                       ? PluginRunner.CannotRestart(found.Error)
                       : running.Error,
               },
        ];
    }

    public async IAsyncEnumerable<ImmutableArray<PluginRecord>> WatchAsync(
        [EnumeratorCancellation] CancellationToken ct)
    {
        while (true)
        {
            var current = _current;
            yield return [.. current.Runners.Select(runner => runner.Record)];
            await current.Replaced.Task.WaitAsync(ct);
        }
    }

    public Task<PluginResponse> CallAsync(PluginRecord plugin, PluginCall request, CancellationToken ct) =>
        WithTimeoutAsync(plugin, request, async timeout =>
        {
            using var linked = CancellationTokenSource.CreateLinkedTokenSource(timeout, ct);
            while (true)
            {
                var current = _current;
                if (current.Find(plugin.Name) is { } runner && runner.Record.Meta.Version >= plugin.Meta.Version
                    && await runner.CallAsync(request, timeout, ct) is { } response)
                    return response;
                await current.Replaced.Task.WaitAsync(linked.Token); // no runner has this version yet, or it stopped
            }
        }, ct);

    public ILocalPlugin StartLocal(string name, ExtensionPoints point, IReadOnlyDictionary<string, string> settings)
    {
        var record = new PluginRecord
        {
            Name = name, Enabled = true, Points = point, Settings = StringMap.Empty.SetItems(settings),
        };
        var found = _directory.Inspect(name);
        var problem = found.Manifest is { } manifest
            ? PluginSettings.Undeclared(manifest, settings.Keys) ?? PluginSettings.Conflict(manifest, record)
            : found.Error;
        if (problem is not null)
            throw new PluginUnavailableException(name, problem);
        lock (_lock)
        {
            ObjectDisposedException.ThrowIf(_isDisposed, this);
            _locals.Add(new PluginRunner(
                record, options, time, log, new($"{name}.{++_localCount}.sock", Task.CompletedTask)));
            return new LocalPlugin(this, _locals[^1]);
        }
    }

    public async ValueTask DisposeAsync()
    {
        Task[] stops;
        lock (_lock)
        {
            _isDisposed = true;
            Reconcile();
            stops = [.. _previousRunnerStops.Values, .. _locals.Select(StopAsync)];
            _locals.Clear();
        }
        // A runner may be stuck in a read of its files. Its process ends with the daemon in any case.
        await Task.WhenAll(stops).WaitAsync(options.StopGrace * 2, time)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private void Reconcile()
    {
        var (old, desired) = (_current, _isDisposed ? [] : _fromRaftState ?? _assigned);
        var outdated = old.Runners.RemoveAll(runner => desired.Any(
            plugin => plugin.Name == runner.Record.Name && plugin.Meta.Version == runner.Record.Meta.Version));
        if (outdated.IsEmpty && desired.Length == old.Runners.Length)
            return;
        foreach (var runner in outdated)
            _previousRunnerStops[runner.Record.Name] = StopAsync(runner);
        _current = new RunnerSet([.. desired.Select(RunnerFor)]);
        old.Replaced.TrySetResult();

        PluginRunner RunnerFor(PluginRecord plugin)
        {
            if (old.Find(plugin.Name) is { } kept && !outdated.Contains(kept))
                return kept;
            var previousStop = _previousRunnerStops.GetValueOrDefault(plugin.Name, Task.CompletedTask);
            return new PluginRunner(plugin, options, time, log, new($"{plugin.Name}.sock", previousStop));
        }
    }

    private static Task StopAsync(PluginRunner runner) => runner.DisposeAsync().AsTask();

    private async Task<PluginResponse> WithTimeoutAsync(
        PluginRecord plugin, PluginCall request, Func<CancellationToken, Task<PluginResponse>> call,
        CancellationToken ct)
    {
        var limit = request.Timeout ?? plugin.Timeout;
        using var timeout = new CancellationTokenSource(limit, time);
        try
        {
            return await call(timeout.Token);
        }
        catch (Exception e) when (e is IOException or OperationCanceledException)
        {
            ct.ThrowIfCancellationRequested();
            throw new PluginUnavailableException(plugin.Name, e is IOException ? e.Message : NoResponse(limit));
        }
    }

    private sealed record RunnerSet(ImmutableArray<PluginRunner> Runners)
    {
        public TaskCompletionSource Replaced { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public PluginRunner? Find(string name) => Runners.FirstOrDefault(runner => runner.Record.Name == name);
    }

    private sealed class LocalPlugin(PluginHost host, PluginRunner runner) : ILocalPlugin
    {
        public Task<PluginResponse> CallAsync(PluginCall request, CancellationToken ct) => host.WithTimeoutAsync(
            runner.Record, request,
            async timeout => await runner.CallAsync(request, timeout, ct) ?? throw new IOException("it was stopped"),
            ct);

        public async ValueTask DisposeAsync()
        {
            bool wasRemoved;
            lock (host._lock)
                wasRemoved = host._locals.Remove(runner);
            if (wasRemoved)
                await runner.DisposeAsync();
        }
    }
}

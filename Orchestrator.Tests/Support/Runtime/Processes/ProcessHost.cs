using System.Text;
using Microsoft.Extensions.Logging.Abstractions;
using Orchestrator.NodeAgent.Runtime;
using Orchestrator.NodeAgent.Runtime.Processes;

namespace Orchestrator.Tests.Support.Runtime.Processes;

/// <summary>A process runtime on a temporary data directory. Disposing it removes all of its tasks.</summary>
internal sealed class ProcessHost : IAsyncDisposable
{
    internal static readonly ClusterId Cluster = new("testcluster");
    internal static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);
    private readonly string _dataDir = Directory.CreateTempSubdirectory("swarmnet-test-").FullName;

    private readonly Func<TaskId, int, ImmutableArray<string>, CancellationToken, Task>? _join;

    /// <param name="join">attaches tasks to their networks; null if there are no networks</param>
    internal ProcessHost(Func<TaskId, int, ImmutableArray<string>, CancellationToken, Task>? join = null)
    {
        _join = join;
        Runtime = Another();
    }

    internal ProcessRuntime Runtime { get; }

    internal string DataDir => _dataDir;

    internal static string SelfPath => Path.Combine(TestContext.CurrentContext.TestDirectory, "swarmnet");

    /// <summary>A new runtime on the same directory, as after a daemon restart.</summary>
    internal ProcessRuntime Another()
    {
        var options = new ProcessRuntimeOptions(_dataDir, Cluster, SelfPath)
        {
            SweepPeriod = TimeSpan.FromMilliseconds(250),
        };
        return new ProcessRuntime(
            _join is null ? options : options with { JoinNetworks = _join }, TimeProvider.System, NullLogger.Instance);
    }

    internal string PathOf(string id, string file) => Path.Combine(_dataDir, "processes", id, file);

    /// <summary>A task that runs this line in a shell.</summary>
    internal static RuntimeTask Shell(string line) => Container(new ContainerSpec
    {
        Image = "any", Command = ["/bin/sh", "-c", line],
    });

    internal static RuntimeTask Container(ContainerSpec spec)
    {
        var id = "test" + Path.GetRandomFileName().Replace(".", "", StringComparison.Ordinal);
        return new RuntimeTask(new TaskId(id), Cluster, new NodeId("n"), new ServiceId("s"),
            "web", $"web.1.{id}", spec);
    }

    internal async Task<string> StartAsync(RuntimeTask task)
    {
        var id = await Runtime.PrepareAsync(task, default);
        await Runtime.StartAsync(id, default);
        return id;
    }

    internal Task<ContainerObservation> RunAsync(string line) => RunAsync(Shell(line));

    internal async Task<ContainerObservation> RunAsync(RuntimeTask task) =>
        await AwaitAsync(Runtime, await StartAsync(task), seen => seen.State == ContainerState.Exited, "its end");

    internal static async Task<ContainerObservation> AwaitAsync(
        ProcessRuntime runtime, string id, Func<ContainerObservation, bool> condition, string what)
    {
        using var timeout = new CancellationTokenSource(Patience);
        ContainerObservation? last = null;
        try
        {
            await foreach (var change in runtime.WatchAsync(timeout.Token))
            {
                if (change.ContainerId is not null && change.ContainerId != id)
                    continue;
                last = await runtime.InspectAsync(id, timeout.Token);
                if (last is not null && condition(last))
                    return last;
            }
        }
        catch (OperationCanceledException)
        {
            Assert.Fail($"waited {Patience} for {what}; last seen: {last}");
        }

        throw new AssertionException("the watch ended by itself");
    }

    internal async Task<string> LogAsync(string id, LogOptions? options = null)
    {
        using var timeout = new CancellationTokenSource(Patience);
        var text = new StringBuilder();
        var container = new ContainerObservation(id, new TaskId(id), ContainerState.Running);
        options ??= new LogOptions { Follow = true };
        await foreach (var line in Runtime.LogsAsync(container, options, timeout.Token))
            text.Append(Encoding.UTF8.GetString(line.Text.Span));
        return text.ToString();
    }

    /// <summary>The first complete line of the task's output.</summary>
    internal async Task<string> FirstLineAsync(string id)
    {
        using var timeout = new CancellationTokenSource(Patience);
        var container = new ContainerObservation(id, new TaskId(id), ContainerState.Running);
        await foreach (var line in Runtime.LogsAsync(container, new LogOptions { Follow = true }, timeout.Token))
            return Encoding.UTF8.GetString(line.Text.Span).TrimEnd('\n');
        throw new AssertionException("it printed nothing");
    }

    internal static bool Lives(int pid) => ProcFiles.Read(pid) is { State: not ('Z' or 'X') };

    public async ValueTask DisposeAsync()
    {
        await using (var last = Another())
            foreach (var seen in await last.ListAsync(default))
                await last.RemoveAsync(seen.ContainerId, default);
        await Runtime.DisposeAsync();
        Directory.Delete(_dataDir, recursive: true);
    }
}

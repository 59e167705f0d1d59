using System.Text;
using Microsoft.Extensions.Logging.Abstractions;
using Orchestrator.Raft;
using Orchestrator.Raft.Log;

namespace Orchestrator.Tests.Support.Raft;

/// <summary>A running single-node Raft group. Disposing it awaits the node's loop.</summary>
internal sealed class NodeBench : IAsyncDisposable
{
    private static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(60);

    private readonly CancellationTokenSource _stop = new();

    private NodeBench(RaftNode node, RecordingMachine machine)
    {
        Node = node;
        Machine = machine;
        Loop = node.RunAsync(_stop.Token);
    }

    public RaftNode Node { get; }

    public RecordingMachine Machine { get; }

    public Task Loop { get; }

    public static RaftNodeOptions Options(TemporaryDirectory directory) =>
        new() { Directory = directory.Child("log"), Node = "m1" };

    public static NodeBench Start(RaftNodeOptions options, ILogDisk? disk = null, RecordingMachine? machine = null)
    {
        machine ??= new RecordingMachine();
        var context = new RaftContext(machine, NullLogger.Instance, TimeProvider.System)
        {
            Disk = disk ?? new PosixDisk(),
        };
        return new NodeBench(RaftNode.Open(options, context), machine);
    }

    /// <summary>Returns once all previously committed entries are applied.</summary>
    public static async Task<NodeBench> StartAsync(
        RaftNodeOptions options, ILogDisk? disk = null, RecordingMachine? machine = null)
    {
        var bench = Start(options, disk, machine);
        try
        {
            await bench.BarrierAsync();
            return bench;
        }
        catch
        {
            await bench.DisposeAsync();
            throw;
        }
    }

    public Task<Applied> ProposeAsync(string command, CancellationToken ct = default) =>
        Node.ProposeAsync(Encoding.UTF8.GetBytes(command), ct).AsTask().WaitAsync(WaitTimeout, CancellationToken.None);

    public Task BarrierAsync() =>
        Node.ReadBarrierAsync(default).AsTask().WaitAsync(WaitTimeout, CancellationToken.None);

    public async Task StopAsync()
    {
        await _stop.CancelAsync();
        await Loop.WaitAsync(WaitTimeout);
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await Loop.WaitAsync(WaitTimeout).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await Node.DisposeAsync();
        _stop.Dispose();
    }
}

using Orchestrator.Core.Serialization;
using Orchestrator.NodeAgent.Backups;
using Orchestrator.NodeAgent.Backups.RestoreTests;
using Orchestrator.NodeAgent.Engines;
using Orchestrator.NodeAgent.Images;
using Orchestrator.NodeAgent.Logs;
using Orchestrator.NodeAgent.Networks.Routing;
using Orchestrator.NodeAgent.Runtime;
using Orchestrator.NodeAgent.Runtime.Docker;
using Orchestrator.NodeAgent.TaskAccess;
using Orchestrator.NodeAgent.Tasks;
using Orchestrator.NodeAgent.Volumes;
using Orchestrator.NodeAgent.Volumes.Moves;

namespace Orchestrator.NodeAgent.Streams;

internal sealed class StreamHandlers(AgentContext agent, RunnerTable runners, ImageAgent images)
{
    private readonly TaskLogReader _reader = new(agent, runners);
    private readonly TaskAccessHandlers _access = new(agent, runners);
    private readonly ResticAgent _restic =
        new(agent.Runtime as IVolumeRuntime, agent.Options.DataDirectory, agent.Clock);
    private readonly VolumeTransferAgent _transfers = VolumeTransferAgent.Of(agent);
    private readonly DataPathProbe _dataPaths = new(agent.Clock);

    public StreamHandler? For(StreamRequest request) => request switch
    {
        LogStreamRequest logs => OutputOnly((stream, ct) => LogSender.SendAsync(
            stream, logs, (task, lines, stop) => _reader.ReadAsync(task, logs.Options, lines, stop), agent.Clock, ct)),
        StatsStreamRequest stats => OutputOnly((stream, ct) => SendStatsAsync(stream, stats.Tasks, ct)),
        EngineStreamRequest when agent.Runtime is DockerRuntime docker =>
            (stream, ct) => EngineRelay.RunAsync(docker.Client, stream, ct),
        ExecStreamRequest or CopyStreamRequest or PortStreamRequest => _access.For(request),
        ImageStreamRequest image => images.For(image),
        ResticStreamRequest { Operation: ResticOperation.BackUpStopped, Volume: { } volume } restic => (stream, ct) =>
            runners.VolumeReads.RunAsync(
                volume.Place?.Copy ?? volume.EngineName, stop => _restic.ServeAsync(restic, stream, stop), ct),
        ResticStreamRequest restic => (stream, ct) => _restic.ServeAsync(restic, stream, ct),
        TestServerStreamRequest test when agent.Runtime is DockerRuntime { Images: { } store } =>
            new TestServerSession(agent, test, new SpareResources(agent.Options, () => store.Directories)).RunAsync,
        VolumeTransferStreamRequest transfer => _transfers.For(transfer),
        AuditStreamRequest query when agent.Audit is { } log => OutputOnly(async (stream, ct) =>
        {
            foreach (var entry in await log.SearchAsync(query, ct))
                await FrameStream.WriteFrameAsync(stream, entry, ct);
        }),
        TrafficStreamRequest query when agent.Traffic is { } meter => OutputOnly(async (stream, ct) =>
            await FrameStream.WriteFrameAsync(stream, await meter.ReadAsync(query, ct), ct)),
        AccessLogStreamRequest query when agent.AccessLog is { } log => OutputOnly(async (stream, ct) =>
        {
            await foreach (var batch in log.ReadAsync(query, ct))
                await FrameStream.WriteFrameAsync(stream, batch, ct);
        }),
        PluginStreamRequest query when agent.PluginHost is { } host => OutputOnly(async (stream, ct) =>
        {
            foreach (var report in host.Inspect(query.Name))
                await FrameStream.WriteFrameAsync(stream, report, ct);
        }),
        DataPathStreamRequest probe => OutputOnly(async (stream, ct) =>
        {
            if (await _dataPaths.RunAsync(probe.Nodes, ct) is { } responding)
                await FrameStream.WriteFrameAsync(stream, new DataPathReport { Responding = [.. responding] }, ct);
        }),
        PathStreamRequest query => OutputOnly(async (stream, ct) =>
            await FrameStream.WriteFrameAsync(stream, HostPaths.Examine(query, agent.Clock.GetUtcNow()), ct)),
        UploadStreamRequest query when agent.Runtime is IVolumeRuntime volumes => OutputOnly(async (stream, ct) =>
        {
            if (await UploadExaminer.ExamineAsync(volumes, query, ct) is { } report)
                await FrameStream.WriteFrameAsync(stream, report, ct);
        }),
        ImageFilesStreamRequest query when agent.Runtime is DockerRuntime docker => OutputOnly(async (stream, ct) =>
        {
            var comparison = new ImageFileComparison(docker.Client, agent.Clock, docker.Images);
            if (await comparison.RunAsync(query, ct) is { } report)
                await FrameStream.WriteFrameAsync(stream, report, ct);
        }),
        _ => null,
    };

    /// <summary>Cancels a write-only handler when the manager disconnects: a quiet log would not notice.</summary>
    public static StreamHandler OutputOnly(StreamHandler send) => async (stream, ct) =>
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(ct);
        var closed = CancelOnCloseAsync();
        try
        {
            await send(stream, stop.Token);
            await stream.CompleteWritesAsync(stop.Token);
            await closed;
        }
        finally
        {
            await stop.CancelAndWaitAsync(closed);
        }

        async Task CancelOnCloseAsync()
        {
            await stream.WaitForCloseAsync(stop.Token);
            stop.CancelSoon();
        }
    };

    /// <summary>Sends each result as it arrives, so that one slow container does not hide the others.</summary>
    private async Task SendStatsAsync(NodeStream stream, ImmutableArray<TaskId> tasks, CancellationToken ct)
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(ct);
        Task<TaskStats?>[] readings = [.. tasks.Select(task => TryReadStatsAsync(task, stop.Token))];
        try
        {
            await foreach (var reading in Task.WhenEach(readings))
                if (await reading is { } stats)
                    await FrameStream.WriteFrameAsync(stream, stats, ct);
        }
        finally
        {
            await stop.CancelAndWaitAsync(readings);
        }
    }

    private async Task<TaskStats?> TryReadStatsAsync(TaskId task, CancellationToken ct)
    {
        try
        {
            return await _reader.ReadStatsAsync(task, ct);
        }
        catch (Exception e) when (e is RuntimeException or IOException or HttpRequestException)
        {
            return null; // typically, the container has just exited
        }
    }
}

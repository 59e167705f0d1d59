using System.Text;
using Orchestrator.Core.Primitives.Archives;
using Orchestrator.NodeAgent.Gateway;
using Orchestrator.NodeAgent.Pods;
using Orchestrator.NodeAgent.Runtime;
using Orchestrator.NodeAgent.Runtime.Docker;
using Orchestrator.NodeAgent.Secrets;
using Orchestrator.NodeAgent.Tasks;

namespace Orchestrator.NodeAgent.Backups.RestoreTests;

/// <summary>Runs the empty database server of a restore test, and ends it when the node needs its resources.</summary>
/// <param name="agent">its files are those of the request</param>
internal sealed class TestServer(AgentContext agent, TestServerStreamRequest request, SpareResources spare)
{
    private const int LogLines = 30;

    /// <summary>A server that uses less CPU time and writes less in a period is only doing housekeeping.</summary>
    private const double IdleCpuShare = 0.01;
    private const long IdleWriteBytes = 1 << 20;

    private static readonly TimeSpan IdlePeriod = TimeSpan.FromSeconds(45);
    private static readonly TimeSpan ResourceInterval = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan StartTimeout = TimeSpan.FromMinutes(10);
    private static readonly TimeSpan CallTimeout = TimeSpan.FromMinutes(1);

    private volatile TestServerReport _report = new();
    private bool _hasServiceLimit;
    private long _memoryLimit;
    private (long At, ContainerStats Stats)? _periodStart;
    private TimeSpan _idleTime;

    public TestServerReport Report => _report;

    private TaskId TaskId => request.Task.TaskId;

    /// <summary>Returns or is cancelled only after the container and its volumes are removed, if the engine responds.
    /// The final report precedes that, so the manager knows why a command in the container has ended.</summary>
    public async Task RunAsync(CancellationToken ct)
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(ct);
        Task<TestServerReport>[] parts = [];
        try
        {
            Admit();
            parts = [ObserveAsync(stop.Token), GuardResourcesAsync(stop.Token)];
            _report = await await Task.WhenAny(parts);
        }
        catch (RuntimeException e)
        {
            _report = Interrupted(e.Message);
        }
        finally
        {
            var final = _report;
            await stop.CancelAndWaitAsync(parts);
            _report = final;
            await RemoveAsync();
        }
    }

    private static TestServerReport Interrupted(string message) =>
        new() { State = TestServerState.Interrupted, Message = message };

    private void Admit()
    {
        var memory = Math.Min(spare.MemoryBytes, request.MaxMemoryBytes);
        if (memory < request.MinMemoryBytes)
            throw RuntimeException.Pending($"less than {Amounts.OfBytes(request.MinMemoryBytes)} of memory is spare");
        if (spare.DiskBytes < request.MinDiskBytes)
            throw RuntimeException.Pending($"less than {Amounts.OfBytes(request.MinDiskBytes)} of disk is spare");
        var serviceLimit = request.Task.Template.Resources?.Limits?.MemoryBytes ?? 0;
        _memoryLimit = SpareResources.MemoryLimit(memory, request.MinMemoryBytes, serviceLimit);
        _hasServiceLimit = _memoryLimit == serviceLimit;
    }

    /// <summary>Has its own loop, so that a slow engine cannot delay it.</summary>
    private async Task<TestServerReport> GuardResourcesAsync(CancellationToken ct)
    {
        while (true)
        {
            await Task.Delay(ResourceInterval, agent.Clock, ct);
            if (spare.MemoryBytes < 0)
                return Interrupted("the spare memory ran out");
            if (spare.DiskBytes < 0)
                return Interrupted("the spare disk space ran out");
        }
    }

    private async Task<TestServerReport> ObserveAsync(CancellationToken ct)
    {
        var id = await Timed.RunAsync(StartAsync, StartTimeout, agent.Clock, ct);
        while (true)
        {
            var report = await Timed.RunAsync(token => InspectAsync(id, token), CallTimeout, agent.Clock, ct);
            if (report.HasEnded)
                return report;
            _report = report;
            await Task.Delay(TestServerStreamRequest.PollInterval, agent.Clock, ct);
        }
    }

    private async Task<string> StartAsync(CancellationToken ct)
    {
        var node = await agent.Runtime.DescribeAsync(ct) with { Hostname = agent.Options.Hostname };
        var source = new RuntimeTaskBuilder(agent, () => node, new TaskScratch(agent)).Build(request.Task, null);
        var task = TestContainer.Of(source, _memoryLimit, KindOf);
        var id = await agent.Runtime.PrepareAsync(task, ct);
        if (agent.Runtime is DockerRuntime docker)
            await new VolumeSetup(docker.Client).ApplyToAnonymousAsync(task, id, ct);
        await agent.Runtime.StartAsync(id, ct);
        agent.TestServer.SetContainer(TaskId, id);
        return id;

        static PathKind KindOf(string path) =>
            FileErrors.OrElse(() => PortableFiles.Stat(path, followsLink: true)?.Kind, null) ?? PathKind.Missing;
    }

    private async Task<TestServerReport> InspectAsync(string id, CancellationToken ct)
    {
        var engine = agent.Runtime as IEngineRuntime;
        if (await agent.Runtime.InspectAsync(id, ct) is not { } container
            || (engine is not null && await engine.WasSignaledAsync(id, ct)))
            return Interrupted("the container was stopped");
        if (container.OutOfMemory)
            return _hasServiceLimit
                ? new() { State = TestServerState.Exited, Message = "the server exceeded the service's memory limit" }
                : Interrupted($"the server needs more than {Amounts.OfBytes(_memoryLimit)} of memory");
        if (container.State == ContainerState.Exited)
        {
            if (engine is not null && await engine.EndedWithEngineAsync(container, ct))
                return Interrupted("the Docker engine was stopped");
            var cause = $"the server exited with code {container.ExitCode}: {await LastErrorAsync(container, ct)}";
            return new() { State = TestServerState.Exited, Message = cause.TrimEnd(':', ' ') };
        }
        await MeasureIdleTimeAsync(id, ct);
        if (ListeningPorts.Of(container.Pid).Any())
            return new() { State = TestServerState.Listening, IdleTime = _idleTime };
        if (_idleTime == TimeSpan.Zero)
            return new();
        var message = _report.State == TestServerState.Idle ? _report.Message : await LastErrorAsync(container, ct);
        return new() { State = TestServerState.Idle, IdleTime = _idleTime, Message = message };
    }

    private async Task MeasureIdleTimeAsync(string id, CancellationToken ct)
    {
        var start = _periodStart;
        if (start is not null && agent.Clock.GetElapsedTime(start.Value.At) < IdlePeriod)
            return;
        var now = await agent.Runtime.StatsAsync(id, ct);
        _periodStart = (agent.Clock.GetTimestamp(), now);
        var isIdle = start?.Stats is { } before && (now.Disk?.Out - before.Disk?.Out ?? 0) < IdleWriteBytes
            && now.CpuNanoseconds - before.CpuNanoseconds < IdlePeriod.TotalNanoseconds * IdleCpuShare;
        _idleTime = isIdle ? _idleTime + IdlePeriod : TimeSpan.Zero;
    }

    /// <summary>Advice and shutdown messages often follow the line with the cause.</summary>
    private async Task<string> LastErrorAsync(ContainerObservation container, CancellationToken ct)
    {
        var lines = await agent.Runtime.LogsAsync(container, new() { Tail = LogLines }, ct)
            .Select(line => Encoding.UTF8.GetString(line.Text.Span).Trim()).Where(line => line.Length > 0)
            .ToListAsync(ct);
        var tail = new OutputTail();
        tail.Add(Encoding.UTF8.GetBytes(lines.FindLast(IsError) ?? lines.LastOrDefault("")));
        return await QuotedOutput.RedactAsync(agent, request.Task, tail.Text, ct);

        static bool IsError(string line) => line.Contains("error", StringComparison.OrdinalIgnoreCase)
            || line.Contains("fatal", StringComparison.OrdinalIgnoreCase);
    }

    private async Task RemoveAsync()
    {
        try
        {
            await Timed.RunAsync(RemoveContainersAsync, CallTimeout, agent.Clock, CancellationToken.None);
        }
        catch (RuntimeException)
        {
            // The worker removes the container once the engine responds.
        }
        agent.Files.Remove(TaskId);

        async Task<bool> RemoveContainersAsync(CancellationToken ct)
        {
            foreach (var container in await agent.Runtime.InspectTaskAsync(TaskId, ct))
                await agent.Runtime.RemoveAsync(container.ContainerId, ct);
            return true;
        }
    }
}

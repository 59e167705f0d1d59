using System.Runtime.CompilerServices;
using System.Threading.Channels;
using Orchestrator.Manager.Api;
using Orchestrator.Manager.Api.Doctor;
using Orchestrator.Manager.Api.Logs;
using Orchestrator.Manager.Api.Networks;

namespace Orchestrator.Tests.Support.Builders;

/// <summary>A node that records the commands it receives.</summary>
internal sealed class FakeNode : ILocalNode
{
    public static readonly NodeId Id = new("manager1id");

    public LocalNodeStatus Status { get; set; } = new();

    public string? EngineSocket { get; set; }

    public Func<EngineUseRequest, EngineUse?> Leader { get; set; } = _ => null;

    public Task<EngineUse?> ReadEngineUseAsync(EngineUseRequest request, CancellationToken ct) => Task.FromResult(Leader(request));

    public List<string> DeletedVolumeRecords { get; } = [];

    public Task<bool> ReportDeletedVolumesAsync(DeletedVolumesReport report, CancellationToken ct)
    {
        DeletedVolumeRecords.AddRange(report.Records);
        return Task.FromResult(true);
    }

    public RoutedNetwork? FindNetwork(NetworkId id) => null;

    public LocalEngine Engine { get; set; } = new()
    {
        Hostname = "manager1", DaemonVersion = "0.8.0", Runtime = "docker", RuntimeVersion = "28.2.2", Cpus = 2,
        Architecture = "x86_64", KernelVersion = "6.18", MemoryBytes = 4L << 30, Plugins = ["Volume/local", "Log/json-file"],
    };

    public ILocalNetworks? Networks { get; set; }

    public InitCommand? Init { get; private set; }

    public JoinCommand? Join { get; private set; }

    public bool? LeftByForce { get; private set; }

    public Task<string> InitAsync(InitCommand command, CancellationToken ct)
    {
        Init = command;
        return Task.FromResult(Id.Value);
    }

    public Task JoinAsync(JoinCommand command, CancellationToken ct)
    {
        Join = command;
        return Task.CompletedTask;
    }

    public Task LeaveAsync(bool force, CancellationToken ct)
    {
        LeftByForce = force;
        return Task.CompletedTask;
    }

    public byte[]? UnlockedWith { get; private set; }

    public Task UnlockAsync(byte[] key, CancellationToken ct)
    {
        UnlockedWith = key;
        return Task.CompletedTask;
    }

    public Task ApplyUnlockKeyAsync(CancellationToken ct) => Task.CompletedTask;

    public ImmutableArray<TaskResourceUsage> Use { get; set; } = [];

    public Task<ImmutableArray<TaskResourceUsage>> ReadUsageAsync(CancellationToken ct) => Task.FromResult(Use);

    public TrafficTotals? Traffic { get; set; }

    public Task<TrafficTotals?> ReadTrafficAsync(CancellationToken ct) => Task.FromResult(Traffic);

    public HostDiagnostics? Facts { get; set; }

    public Task<HostDiagnostics> CollectDiagnosticsAsync(CancellationToken ct) => Task.FromResult(Facts!);

    public RestoreCommand? Restore { get; private set; }

    /// <summary>The backup stream that followed the restore command.</summary>
    public byte[] Backup { get; private set; } = [];

    public async Task<RestoredCluster> RestoreAsync(RestoreCommand command, Stream backup, CancellationToken ct)
    {
        using var content = new MemoryStream();
        await backup.CopyToAsync(content, ct);
        (Restore, Backup) = (command, content.ToArray());
        return new RestoredCluster(Id, TimeProvider.System.GetUtcNow(), Services: 3, FormerManagers: 1);
    }
}

/// <summary>Task logs that the test writes while a reader follows them.</summary>
internal sealed class FakeLogs : ITaskLogs
{
    private readonly Dictionary<TaskId, Channel<LogLine>> logs = [];
    private readonly Lock gate = new();

    public LogOptions? LastOptions { get; private set; }

    /// <summary>Completes when a read is cancelled.</summary>
    public TaskCompletionSource Cancelled { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public void Say(TaskId task, string text, LogStream stream = LogStream.Stdout) => Of(task).Writer.TryWrite(new LogLine
    {
        TaskId = task,
        Stream = stream,
        Timestamp = new DateTimeOffset(2026, 11, 20, 17, 54, 1, TimeSpan.Zero).AddTicks(1_234_567),
        Text = System.Text.Encoding.UTF8.GetBytes(text),
    });

    public void End(TaskId task) => Of(task).Writer.Complete();

    public void Fail(TaskId task) => Of(task).Writer.Complete(new InvalidDataException("bad frame"));

    public async IAsyncEnumerable<LogLine> ReadAsync(
        IReadOnlyList<ServiceTask> tasks, LogOptions options, [EnumeratorCancellation] CancellationToken ct)
    {
        LastOptions = options;
        try
        {
            foreach (var task in tasks)
                await foreach (var line in Of(task.Id).Reader.ReadAllAsync(ct))
                    yield return line;
        }
        finally
        {
            if (ct.IsCancellationRequested)
                Cancelled.TrySetResult();
        }
    }

    private Channel<LogLine> Of(TaskId task)
    {
        lock (gate)
            return logs.TryGetValue(task, out var log) ? log : logs[task] = Channel.CreateBounded<LogLine>(100);
    }
}

using System.Threading.Channels;
using Microsoft.Extensions.Logging.Abstractions;
using Orchestrator.Core.Audit;
using Orchestrator.Core.LogArchive;
using Orchestrator.Core.Names;
using Orchestrator.Core.Security;
using Orchestrator.NodeAgent.LogArchive;
using Orchestrator.NodeAgent.Plugins;
using Orchestrator.NodeAgent.Runtime;
using Orchestrator.NodeAgent.Tasks;
using Orchestrator.NodeAgent.Traffic;
using Orchestrator.Tests.Support.Runtime.Processes;

namespace Orchestrator.Tests.Unit.LogArchive;

/// <summary>Real processes and files on a node, and one manager's archive.</summary>
[TestFixture]
public sealed class CollectorTests
{
    private ProcessHost _node = null!;
    private ArchiveHost _manager = null!;
    private AuditLog _audit = null!;
    private ImmutableArray<TaskRecord> _tasks;
    private (CollectorRun Run, CancellationTokenSource Stop, Task Loop)? _running;
    private volatile bool _isCutOff;

    private CollectorRun Run => _running!.Value.Run;

    [SetUp]
    public void Begin()
    {
        (_node, _manager, _tasks, _isCutOff) = (new(), new(TimeProvider.System), [], false);
        _audit = new(Path.Combine(_node.DataDir, "audit"), TimeProvider.System, NullLogger.Instance);
    }

    [TearDown]
    public async Task EndAsync()
    {
        await StopAsync();
        await _node.DisposeAsync();
        _manager.Dispose();
        _audit.Dispose();
    }

    [Test, CancelAfter(120_000)]
    public async Task The_output_of_a_task_that_is_removed_during_a_partition_arrives_after_a_restart(CancellationToken ct)
    {
        _isCutOff = true;
        Start();
        var id = await RunTaskAsync("seq 5000");
        Assert.That(await Run.Containers.WaitUntilQueuedAsync(Assignments.Id(1), ct));
        await Run.SaveAsync(ct);
        await _node.Runtime.RemoveAsync(id, ct);
        await StopAsync();
        (_tasks, _isCutOff) = ([], false);
        Start();
        await SendAllAsync(ct);
        Assert.That(await _manager.ReadAsync(), Is.EqualTo(Enumerable.Range(1, 5000).Select(line => $"{line}")));
        Assert.That((await _manager.ViewAsync()).Sources.Single().Last.IsComplete);
    }

    [Test, CancelAfter(120_000)]
    public async Task A_restart_repeats_no_line(CancellationToken ct)
    {
        await RunTaskAsync("echo one; echo two");
        for (var start = 0; start < 2; start++)
        {
            Start();
            await Run.Containers.WaitUntilQueuedAsync(Assignments.Id(1), ct);
            await SendAllAsync(ct);
            await StopAsync();
        }
        Assert.That(await _manager.ReadAsync(), Is.EqualTo(["one", "two"]));
    }

    [Test, CancelAfter(120_000)]
    public async Task A_service_that_opts_out_is_not_read([Values] bool byDriver, CancellationToken ct)
    {
        await RunTaskAsync("echo secret");
        var task = _tasks[0].Assignment;
        task = byDriver
            ? task with { Template = task.Template with { LogDriver = new() { Name = "none" } } }
            : task with { ServiceLabels = StringMap.Empty.Add("swarmnet.log-archive", "false") };
        _tasks = [_tasks[0] with { Assignment = task }];
        Start();
        Assert.That(await Run.Containers.WaitUntilQueuedAsync(Assignments.Id(1), ct), Is.False);
    }

    [Test, CancelAfter(120_000)]
    public async Task Requests_and_audit_entries_are_archived_once_across_a_rotation_and_a_restart(CancellationToken ct)
    {
        var log = Path.Combine(_node.DataDir, "access.log");
        await File.WriteAllTextAsync(log, Request(1), ct);
        _audit.Append(new() { Time = TimeProvider.System.GetUtcNow(), Action = "create service", Result = AuditEntry.Ok });
        await _audit.SearchAsync(new(), ct); // writes the entry
        Start();
        await SendAllAsync(ct);
        await StopAsync();
        await File.AppendAllTextAsync(log, Request(2), ct);
        File.Move(log, $"{log}.1");
        await File.WriteAllTextAsync(log, Request(3), ct);
        Start();
        await SendAllAsync(ct);
        Assert.That((await EntriesAsync<AccessLogEntry>("web")).Select(entry => entry.Path), Is.EqualTo(["/1", "/2", "/3"]));
        Assert.That((await EntriesAsync<AuditEntry>("node1")).Select(entry => entry.Action), Is.EqualTo(["create service"]));
    }

    [Test]
    public async Task A_file_that_was_rotated_away_is_a_gap()
    {
        var log = Path.Combine(_node.DataDir, "access.log");
        var (tail, seen) = (new FileTail(new(), () => [log]), new List<string>());
        foreach (var text in new[] { Request(1), Request(5) + "unfinished" })
        {
            await File.WriteAllTextAsync(log, text);
            for (var read = 0; read < 3; read++)
                tail.Read(default, Add, () => seen.Add("gap"));
        }
        Assert.That(seen, Is.EqualTo(["/1", "gap", "/5"]));

        bool Add(ReadOnlyMemory<byte> line)
        {
            seen.Add(AccessLogFile.Parse(line)!.Path);
            return true;
        }
    }

    [Test, CancelAfter(120_000)]
    public async Task A_source_says_whether_it_is_a_command([Values] bool isCommand, CancellationToken ct)
    {
        await RunTaskAsync("echo migrated");
        var labels = isCommand ? StringMap.Empty.Add(OneOffLabels.Detached, "true") : StringMap.Empty;
        _tasks = [_tasks[0] with { Assignment = _tasks[0].Assignment with { ServiceLabels = labels } }];
        Start();
        Assert.That(await Run.Containers.WaitUntilQueuedAsync(Assignments.Id(1), ct));
        await SendAllAsync(ct);
        _manager.Restart();
        Assert.That(await _manager.ReadAsync(), Is.EqualTo(["migrated"]));
        Assert.That((await _manager.ViewAsync()).Sources.Single().Source.IsCommand, Is.EqualTo(isCommand));
    }

    private static string Request(int number) =>
        $$"""{"Time":"{{TimeProvider.System.GetUtcNow():O}}","Path":"/{{number}}","Service":"web","ServiceId":"w","Status":200,"DurationMs":1}""" + "\n";

    private async Task<List<T>> EntriesAsync<T>(string name) where T : class
    {
        var view = await _manager.ViewAsync(name);
        return await view.ReadAsync(new(view.Groups), default).Select(found => ArchiveCodec.TryRead<T>(found.Record)!).ToListAsync();
    }

    private async Task SendAllAsync(CancellationToken ct)
    {
        await Run.SaveAsync(ct);
        await Run.Shipper.WaitUntilSentAsync(ct);
    }

    /// <summary>Completes when the task has exited.</summary>
    private async Task<string> RunTaskAsync(string script)
    {
        var id = await _node.StartAsync(ProcessHost.Shell(script));
        await Eventually.Get(
            "the task's exit", () => _node.Runtime.InspectAsync(id, default), seen => seen?.State == ContainerState.Exited);
        _tasks = [new TaskRecord { Assignment = Assignments.Of(), ContainerId = id, Started = true }];
        return id;
    }

    private void Start()
    {
        var (clock, stop) = (TimeProvider.System, new CancellationTokenSource());
        var spool = new ArchiveSpool(Path.Combine(_node.DataDir, "spool"), DiskEncryption.None);
        var queue = Channel.CreateBounded<SinkEntry>(CollectorRun.MaxQueuedLines);
        var run = new CollectorRun(
            spool, queue, () => new() { Role = NodeRole.Manager, Archive = ArchiveMode.All }, clock, NullLogger.Instance)
        {
            Containers = new(_node.Runtime, () => _tasks, queue.Writer, NewSource, clock),
            FilesOf = (saved, batch) => new(new AccessLogReader(_node.DataDir, clock), _audit, saved, batch, NewSource),
            Shipper = new(
                spool, () => ["manager"],
                (_, batch, ct) => _isCutOff ? throw new IOException("cut off") : _manager.Store.AppendAsync(batch.Blocks, false, ct),
                clock, NullLogger.Instance),
        };
        _running = (run, stop, run.RunAsync(stop.Token));

        static ArchiveSource NewSource(ArchiveSource source) => source with { Id = IdSource.Secure.Next(), NodeId = "node1" };
    }

    private async Task StopAsync()
    {
        if (_running is not var (_, stop, loop))
            return;
        _running = null;
        await stop.CancelAsync();
        Assert.That(async () => await loop, Throws.InstanceOf<OperationCanceledException>());
        stop.Dispose();
    }
}

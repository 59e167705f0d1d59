using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using Orchestrator.Control.Volumes.Moves;
using Orchestrator.Core.Serialization;
using Orchestrator.Manager.Leader;
using Orchestrator.Manager.Leader.Volumes;
using Orchestrator.NodeAgent.Runtime;
using Orchestrator.NodeAgent.Volumes.Moves;
using Orchestrator.NodeAgent.Volumes.TreeSync;

namespace Orchestrator.Tests.Unit.Volumes;

/// <summary>The manager's relay between the handlers of two agents, whose volumes are directories.</summary>
public sealed class VolumeTransferTests
{
    private TemporaryDirectory _folder = null!;
    private DirectoryNodes _nodes = null!;

    [SetUp]
    public void Begin()
    {
        _folder = new();
        _nodes = new(_folder.Path);
        Directory.CreateDirectory(_folder.Child("source"));
        File.WriteAllText(_folder.Child("source/table"), "first");
    }

    [TearDown]
    public async Task EndAsync()
    {
        await Task.WhenAll(_nodes.Handlers).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _folder.Dispose();
    }

    [Test]
    public async Task An_abandoned_attempt_cannot_write_once_the_next_one_is_open()
    {
        await using var abandoned = Open();
        await RunAsync(abandoned, TransferCommand.Start, TransferCommand.Pass);
        await using var current = Open();
        Assert.That((await RunAsync(current, TransferCommand.Start, TransferCommand.FinalPass)).Error, Is.Null);

        await File.WriteAllTextAsync(_folder.Child("source/table"), "late");
        Assert.That((await RunAsync(abandoned, TransferCommand.Pass)).Error, Does.Contain("node b was lost"));
        Assert.That(await File.ReadAllTextAsync(_folder.Child("target/table")), Is.EqualTo("first"));
    }

    [TestCase("source", "content/table"), TestCase("source/table", "content")]
    public async Task A_folder_or_a_file_fills_a_managed_copy_without_its_neighbours(string path, string copied)
    {
        File.CreateSymbolicLink(_folder.Child("source/link"), _folder.Child("secret"));
        await File.WriteAllTextAsync(_folder.Child("secret"), "outside");
        Assert.That((await MoveAsync(new() { Folder = _folder.Child(path) })).Error, Is.Null);
        Assert.That(await File.ReadAllTextAsync(_folder.Child($"target/{copied}")), Is.EqualTo("first"));
        Assert.That(Directory.GetFileSystemEntries(_folder.Child("target")), Has.Length.EqualTo(1));
        Assert.That(path != "source" || new FileInfo(_folder.Child("target/content/link")).LinkTarget is not null);
    }

    [TestCase("link", ""), TestCase("link/db", ""), TestCase("", "link"), TestCase("", "link/db")]
    public async Task No_link_that_a_task_can_plant_leads_out_of_the_folder(string subpath, string inner)
    {
        Directory.CreateDirectory(_folder.Child("outside/db"));
        Directory.CreateSymbolicLink(_folder.Child("source/link"), _folder.Child("outside"));
        var status = await MoveAsync(new() { Folder = _folder.Child("source"), Subpath = subpath, Inner = inner.Length > 0 ? [inner] : [] });
        Assert.That(status.Error, Does.Contain("link is a special file, or a symbolic link"));
    }

    [Test]
    public async Task A_path_over_its_limit_fails_before_the_copy()
    {
        Assert.That((await MoveAsync(new() { Folder = _folder.Child("source"), MaxBytes = 4 })).Error, Does.Contain("moves only by name"));
        Assert.That(_folder.Child("target"), Does.Not.Exist);
    }

    [Test]
    public async Task A_move_back_keeps_the_path_its_link_and_every_earlier_folder()
    {
        Directory.CreateDirectory(_folder.Child("shared/data"));
        await File.WriteAllTextAsync(_folder.Child("shared/data/table"), "old");
        Directory.CreateSymbolicLink(_folder.Child("data"), "shared/data");
        var target = new PathPlace { Folder = _folder.Child("data"), Suffix = ".swarmnet-1" };
        for (var attempt = 0; attempt < 2; attempt++)
            Assert.That((await MoveAsync(new() { Folder = _folder.Child("source") }, target)).Error, Is.Null);

        Assert.That(await File.ReadAllTextAsync(_folder.Child("data/table")), Is.EqualTo("first"));
        Assert.That(
            Directory.GetDirectories(_folder.Child("shared")).Order(StringComparer.Ordinal)
                .Select(path => $"{Path.GetFileName(path)} {File.ReadAllText($"{path}/table")}"),
            Is.EqualTo(["data first", "data.swarmnet-1 old", "data.swarmnet-1-2 first"]));
    }

    [Test]
    public async Task A_target_without_space_fails_before_any_data_is_sent()
    {
        _nodes.Reserve = long.MaxValue / 2;
        await using var transfer = Open();
        var status = await RunAsync(transfer, TransferCommand.Start);
        Assert.That(status.IsFatal);
        Assert.That(status.FailedNode, Is.EqualTo(new NodeId("b")));
        Assert.That(status.Error, Does.StartWith("node b: not enough disk space"));
    }

    [Test]
    public async Task The_final_pass_fails_while_a_container_uses_the_source()
    {
        await using var transfer = Open();
        await RunAsync(transfer, TransferCommand.Start, TransferCommand.Pass);
        _nodes.User = "shell";
        Assert.That((await RunAsync(transfer, TransferCommand.FinalPass)).Error, Does.StartWith("node a: container shell uses"));
    }

    [Test]
    public void A_walk_reports_progress_for_each_file()
    {
        using var root = TreeSyscalls.OpenRoot(_folder.Child("source"));
        using var summary = new TreeSummary();
        var reports = 0;
        summary.AddTree(root, _ => reports++);
        Assert.That(reports, Is.EqualTo(2));
    }

    [Test]
    public void A_blocking_call_reports_progress()
    {
        var clock = new FakeTimeProvider();
        using var wire = new MemoryStream();
        using var channel = new TransferChannel(wire, clock, CancellationToken.None);
        channel.KeepAliveDuring(() =>
        {
            clock.Advance(TimeSpan.FromMinutes(1));
            Assert.That(SpinWait.SpinUntil(() => wire.Length > 0, TimeSpan.FromMinutes(1)));
        });
        wire.Position = 0;
        Assert.That(channel.Receive().Kind, Is.EqualTo(VolumeFrameKind.Progress));
    }

    private static async Task<TransferStatus> RunAsync(TransferRelay transfer, params TransferCommand[] commands)
    {
        foreach (var command in commands)
        {
            await IdleAsync();
            transfer.Send(command);
        }
        await IdleAsync();
        return transfer.Status;

        Task IdleAsync() => Eventually.True("the end of a step", () => transfer.Status is { IsBusy: false } or { Error: not null });
    }

    private static TransferEnd EndOf(string node, string directory, PathPlace? place = null) => new(new(node), node, new()
    {
        Move = "move", IsReceiver = node == "b", Volumes = [new() { Name = "data", EngineName = directory, Place = place }],
    });

    private async Task<TransferStatus> MoveAsync(PathPlace source, PathPlace? target = null)
    {
        await using var transfer = new TransferRelay(
            _nodes, EndOf("a", "source", source), EndOf("b", "target", target), TimeProvider.System, () => { });
        return await RunAsync(transfer, TransferCommand.Start, TransferCommand.Pass, TransferCommand.FinalPass);
    }

    private TransferRelay Open() => new(_nodes, EndOf("a", "source"), EndOf("b", "target"), TimeProvider.System, () => { });

    private sealed class DirectoryNodes(string root) : INodeStreams, IVolumeRuntime
    {
        public ConcurrentBag<Task> Handlers { get; } = [];

        public long Reserve { get; set; }

        public string? User { get; set; }

        private VolumeTransferAgent Agent => field ??= new(new(this, TimeProvider.System, root) { Reserve = _ => Reserve });

        public async Task<NodeStream> OpenAsync(NodeId node, StreamRequest request, CancellationToken ct)
        {
            using var listener = new TcpListener(IPAddress.Loopback, 0);
            listener.Start();
            var client = new TcpClient();
            await client.ConnectAsync((IPEndPoint)listener.LocalEndpoint, ct);
            var (server, stream) = (await listener.AcceptTcpClientAsync(ct), new NodeStream(client.GetStream()));
            Handlers.Add(ServeAsync());
            Handlers.Add(CloseAsync());
            return stream;

            async Task ServeAsync()
            {
                using (server)
                {
                    await using var own = new NodeStream(server.GetStream());
                    await Agent.For((VolumeTransferStreamRequest)request)!(own, CancellationToken.None);
                    await own.WaitForCloseAsync(CancellationToken.None);
                }
            }

            async Task CloseAsync()
            {
                using (client)
                    await stream.Disposed;
            }
        }

        public Task<string?> LocateVolumeAsync(VolumeReference volume, CancellationToken ct) =>
            Task.FromResult<string?>(Path.Combine(root, volume.EngineName));

        public Task<string> CreateVolumeAsync(VolumeReference volume, CancellationToken ct) =>
            Task.FromResult(Directory.CreateDirectory(Path.Combine(root, volume.EngineName)).FullName);

        public Task<string?> FindVolumeUserAsync(VolumeReference volume, CancellationToken ct) => Task.FromResult(User);

        public Task RemoveVolumeAsync(VolumeReference volume, CancellationToken ct) => throw new NotSupportedException();

        public Task WatchVolumesAsync(Action changed, CancellationToken ct) => throw new NotSupportedException();
    }
}

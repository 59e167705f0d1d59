using System.Net.Sockets;
using Microsoft.Extensions.Logging.Abstractions;
using Orchestrator.Executable.Configuration;
using Orchestrator.Executable.DaemonHost;
using Orchestrator.Executable.Listeners;

namespace Orchestrator.Tests.Unit.DaemonHost;

[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class ApiSocketsTests : IDisposable
{
    private const string Api = "api.sock", ForTasks = "api.sock.d/rw";

    private readonly TemporaryDirectory _directory = new();

    [SetUp]
    public void CreateFolder() => Directory.CreateDirectory(_directory.Child("api.sock.d"));

    public void Dispose() => _directory.Dispose();

    [Test]
    public async Task The_socket_of_a_killed_daemon_is_deleted([Values(Api, ForTasks)] string name)
    {
        CreateStaleSocket(name);
        await OpenAsync();
        Assert.That(_directory.Child(name), Does.Not.Exist);
    }

    [Test]
    public async Task A_regular_file_is_kept([Values(Api, ForTasks)] string name)
    {
        await File.WriteAllTextAsync(_directory.Child(name), "data");
        await AssertKeptAsync(name, "is not a socket");
    }

    [Test]
    public async Task A_symbolic_link_is_kept([Values("stale", "absent")] string target)
    {
        CreateStaleSocket("stale");
        File.CreateSymbolicLink(_directory.Child(Api), target);
        await AssertKeptAsync(Api, "is not a socket");
    }

    [Test]
    public async Task The_socket_of_a_running_daemon_is_kept([Values(Api, ForTasks)] string name)
    {
        using var listener = Bind(name);
        listener.Listen();
        await AssertKeptAsync(name, "another daemon listens");
    }

    [Test]
    public async Task A_socket_with_a_full_backlog_is_kept()
    {
        using var listener = Bind(Api);
        listener.Listen(0);
        using var waiting = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        await waiting.ConnectAsync(listener.LocalEndPoint!);
        await AssertKeptAsync(Api, Api);
    }

    private async Task AssertKeptAsync(string name, string message)
    {
        await Assert.ThatAsync(OpenAsync, Throws.TypeOf<OptionException>().With.Message.Contains(message));
        Assert.That(_directory.Child(name), Does.Exist);
    }

    private async Task OpenAsync()
    {
        var options = new DaemonOptions { SocketPath = _directory.Child(Api), DockerSocket = _directory.Child("engine") };
        using var sockets = new ApiSockets();
        await sockets.OpenAsync(new HostContext(options, TimeProvider.System, NullLoggerFactory.Instance));
    }

    /// <summary>Disposal deletes only the path that the socket was bound to.</summary>
    private void CreateStaleSocket(string name)
    {
        using var socket = Bind("bound");
        File.Move(_directory.Child("bound"), _directory.Child(name));
    }

    private Socket Bind(string name)
    {
        var socket = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        socket.Bind(new UnixDomainSocketEndPoint(_directory.Child(name)));
        return socket;
    }
}

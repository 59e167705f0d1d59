using System.Collections.Concurrent;
using System.Text;
using Orchestrator.Client.CommandLine;
using Orchestrator.Client.Commands.Machines;
using Orchestrator.Client.Contexts;
using Orchestrator.Client.Transport;
using Orchestrator.Tests.Support.CommandLine;
using Orchestrator.Tests.Support.Contexts;

namespace Orchestrator.Tests.Unit.Contexts;

/// <summary>An ssh account that may not use the daemon's socket, on a scripted host.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class SshSudoTests : IDisposable
{
    private readonly UserHome _home = new();
    private readonly ConcurrentQueue<string> _prompts = new();
    private readonly ConcurrentQueue<string> _shellInput = new();
    private readonly ConcurrentQueue<string> _typed = new();
    private FakeDaemon _daemon = null!;
    private string? _password = "two words";
    private bool _hasSocket = true;
    private int _exitCode = ExitCode.Unreachable;

    public void Dispose() => _home.Dispose();

    [SetUp]
    public async Task StartAsync() => _daemon = (await FakeDaemon.StartAsync()).On("DELETE /secrets/key", "", 204);

    [TearDown]
    public async Task StopAsync() => await _daemon.DisposeAsync();

    [Test]
    public async Task Sudo_without_a_password_needs_no_input()
    {
        _password = null;
        var outcome = await RemoveAsync();
        Assert.That((outcome.ExitCode, outcome.Out, _prompts.Count), Is.EqualTo((0, "key\n", 0)), outcome.Error);
        Assert.That(_shellInput, Has.Some.EndWith("exec 'swarmnet' '--host' 'unix:///run/swarmnet/swarmnet.sock' 'system' 'dial-stdio'\n"));
    }

    [Test]
    public async Task The_password_is_asked_for_once_and_again_after_a_mistake()
    {
        _typed.Enqueue("wrong");
        _typed.Enqueue("two words");
        var outcome = await RemoveAsync();
        Assert.That(outcome.ExitCode, Is.Zero, outcome.Error);
        Assert.That(_prompts, Is.EqualTo(["sudo password for admin@h1: ", "Wrong password. sudo password for admin@h1: "]));
    }

    [Test]
    public async Task Without_a_terminal_the_password_comes_from_a_file()
    {
        var refused = await RemoveAsync();
        Assert.That(refused.Error, Does.StartWith("Error: admin@h1 needs sudo to use the daemon: sudo needs a password").And.Contain(SudoPasswords.Variable));
        _home.Variables[SudoPasswords.Variable] = _home.Write("password", "wrong\n");
        Assert.That((await RemoveAsync()).Error, Does.Contain($"sudo refused the password in {SudoPasswords.Variable}"));
        _home.Write("password", "two words\n");
        Assert.That((await RemoveAsync()).ExitCode, Is.Zero);
    }

    [Test]
    public void A_host_that_the_user_has_not_named_gets_no_password_from_a_file()
    {
        _home.Variables[SudoPasswords.Variable] = _home.Write("password", "two words");
        var cli = _home.Apply(new CliContext { Out = TextWriter.Null, Error = TextWriter.Null }.WithHostPaths());
        Assert.That(cli.SudoPasswords.For(cli, SshAddress.ParseDestination("h1"), 0), Is.EqualTo("two words"));
        Assert.That(() => cli.SudoPasswords.For(cli, SshAddress.ParseDestination("h2"), 0, isNamed: false), Throws.TypeOf<CliException>());
    }

    [TestCase(ExitCode.Unreachable, false, Description = "no daemon runs")]
    [TestCase(255, true, Description = "ssh has failed")]
    public async Task Other_failures_do_not_run_sudo(int exitCode, bool hasSocket)
    {
        (_exitCode, _hasSocket) = (exitCode, hasSocket);
        Assert.That((await RemoveAsync()).Error, Does.Contain("the remote error"));
        Assert.That(_shellInput, Has.None.Contain("sudo"));
    }

    private Task<CliOutcome> RemoveAsync() => CliRun.RunAsync(
        context => _home.Apply(context) with { StartSsh = Connect, ReadSecret = Prompt }, ["-H", "ssh://admin@h1", "secret", "rm", "key"]);

    private string? Prompt(string text)
    {
        _prompts.Enqueue(text);
        return _typed.TryDequeue(out var line) ? line : null;
    }

    private Shell Connect(IReadOnlyList<string> arguments) =>
        arguments[^1] == "sh" ? new Shell(this) : throw new SshExitException(_exitCode, "the remote error");

    /// <summary>Responds like a shell with sudo, until it is replaced by a connection to the daemon.</summary>
    private sealed class Shell(SshSudoTests host) : MemoryStream
    {
        private string? _reply;
        private Stream? _socket;

        public override void Write(ReadOnlySpan<byte> buffer) => _socket!.Write(buffer);

        public override int Read(Span<byte> buffer) => _socket!.Read(buffer);

        public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
        {
            if (_socket is not null)
                return _socket.WriteAsync(buffer, cancellationToken);
            var text = Encoding.UTF8.GetString(buffer.Span);
            host._shellInput.Enqueue(text);
            if (text.Contains("dial-stdio", StringComparison.Ordinal))
                (_reply, _socket) = ("ready", ApiConnection.OpenRaw(ApiAddress.Parse(host._daemon.Address)));
            else if (text.Contains("[ -S", StringComparison.Ordinal))
                _reply = host._hasSocket ? "0" : "1";
            else
                _reply = host._password is null || text == $"{host._password}\n" ? "root" : "password";
            return default;
        }

        public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) =>
            Interlocked.Exchange(ref _reply, null) is { } reply
                ? new(Encoding.UTF8.GetBytes($"\n{MachineShell.Marker}{reply}\n", buffer.Span))
                : _socket!.ReadAsync(buffer, cancellationToken);

        protected override void Dispose(bool disposing)
        {
            _socket?.Dispose();
            base.Dispose(disposing);
        }
    }
}

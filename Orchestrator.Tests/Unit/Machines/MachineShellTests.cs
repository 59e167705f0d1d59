using System.Diagnostics;
using System.Net.Sockets;
using System.Security.Cryptography;
using Orchestrator.Client.CommandLine;
using Orchestrator.Client.Commands.Machines;
using Orchestrator.Tests.Support.Contexts;

namespace Orchestrator.Tests.Unit.Machines;

/// <summary>The session's protocol and the host script, with a real shell that starts as a login would.</summary>
internal sealed class MachineShellTests
{
    private const string Password = "two 'words' $HOME";

    private const string Sudo = """
        while [ -e "$HOME/password" ]; do
            printf %s "$3" >&2
            read -r typed || exit 1
            [ "$typed" != "$(cat "$HOME/password")" ] || break
        done
        shift 3
        exec "$@"
        """;

    private UserHome _home = null!;

    [SetUp]
    public void Begin()
    {
        _home = new();
        Program("id", "echo 1000");
        Program("sudo", Sudo);
    }

    [TearDown]
    public void End() => _home.Dispose();

    [TestCase("/bin/sh")]
    [TestCase("/bin/bash")]
    public async Task The_password_is_sent_only_when_sudo_asks_and_again_after_a_mistake(string program)
    {
        using (var free = Start(program))
            await free.LoginAsync(_ => throw new InvalidOperationException("sudo did not ask"), default);
        _home.Write("password", Password);
        using var shell = Start(program);
        await shell.LoginAsync(refused => refused == 0 ? "wrong" : Password, default);
        const string text = "it's \"$(id)\" `id` \\ é\n\nend";
        Assert.That(await shell.RunAsync("print", ["printf", "%s", text], default), Is.EqualTo($"{text}\n"));
        var error = (await Assert.ThrowsAsync<CliException>(() => shell.RunAsync("fail", ["sh", "-c", "printf 'a\\033b' >&2; exit 3"], default)))!;
        Assert.That((error.Message, error.Where), Is.EqualTo(("cannot fail", "ab")));
        Assert.That(await shell.RunAsync("read", ["cat"], default), Is.EqualTo("\n"), "no command can read the session's input");
    }

    [Test]
    public async Task A_refusal_of_sudo_is_reported()
    {
        _home.Write("password", Password);
        using var wrong = Start();
        await Assert.ThatAsync(() => wrong.LoginAsync(_ => "wrong", default), Throws.Exception.Message.EqualTo("sudo refused the password"));
        Program("sudo", "echo 'dev is not in the sudoers file.' >&2; exit 1");
        using var shell = Start();
        Assert.That((await Assert.ThrowsAsync<CliException>(() => shell.LoginAsync(_ => "", default)))!.Where, Does.Contain("not in the sudoers file"));
    }

    [Test]
    public async Task A_copy_is_verified_and_replaces_the_binary_by_a_rename()
    {
        var content = new byte[300_000];
        new Random(1).NextBytes(content);
        _home.Write("swarmnet", "old");
        using var shell = await WithScriptAsync();
        await shell.SendAsync("copy", ["receive", "300000", Convert.ToHexStringLower(SHA256.HashData(content))], content, default);
        await shell.RunAsync("install", ["replace_binary"], default);
        Assert.That(await File.ReadAllBytesAsync($"{_home.Root}/swarmnet"), Is.EqualTo(content));
        Assert.That(await File.ReadAllTextAsync($"{_home.Root}/swarmnet.previous"), Is.EqualTo("old"));
        var error = (await Assert.ThrowsAsync<CliException>(() => shell.SendAsync("copy", ["receive", "300000", "other"], content, default)))!;
        Assert.That(error.Where, Does.Contain("checksum"));
    }

    [Test]
    public async Task Data_that_a_failed_copy_has_not_read_does_not_run_as_commands()
    {
        using var shell = await WithScriptAsync();
        var data = System.Text.Encoding.UTF8.GetBytes($"\ntouch {_home.Root}/ran; echo '{MachineShell.Marker}0'\n");
        await Assert.ThrowsAsync<CliException>(() => shell.SendAsync("copy", ["false"], data, default));
        Assert.That($"{_home.Root}/ran", Does.Not.Exist);
    }

    [Test]
    public async Task A_request_reaches_the_daemon_through_standard_input_only()
    {
        Program("swarmnet", """
            echo "$* $(env)" >>"$HOME/arguments"
            [ "$3" = --help ] || { printf 'HTTP/1.0 201 Created\r\n\r\n'; head -n 6 | tail -n 1; }
            """);
        using var shell = await WithScriptAsync();
        using var client = new HttpMessageInvoker(new MachineApiHandler(() => shell));
        using var request = new HttpRequestMessage(HttpMethod.Post, "http://swarmnet.localhost/swarm/join") { Content = new StringContent("SWMTKN-1\n") };
        using var response = await client.SendAsync(request, default);
        Assert.That(((int)response.StatusCode, (await response.Content.ReadAsStringAsync()).Trim()), Is.EqualTo((201, "SWMTKN-1")));
        Assert.That(await File.ReadAllTextAsync($"{_home.Root}/arguments"), Does.Contain("system dial-stdio").And.Not.Contain("SWMTKN"));
    }

    [Test]
    public async Task A_socket_file_counts_only_while_a_program_listens_on_it()
    {
        var path = $"{_home.Root}/engine.sock";
        using var socket = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        socket.Bind(new UnixDomainSocketEndPoint(path));
        File.CreateSymbolicLink($"{_home.Root}/link", path);
        using var shell = await WithScriptAsync();
        Assert.That(await shell.DefineAsync("listens \"$HOME/link\"", default), Is.False);
        socket.Listen();
        Assert.That(await shell.DefineAsync("listens \"$HOME/link\"", default), Is.True);
    }

    [Test]
    public async Task Address_settings_are_found_in_a_UTF16_file_and_in_the_unit()
    {
        await File.WriteAllTextAsync($"{_home.Root}/settings", """{"advertise-addr": "eth1"}""", System.Text.Encoding.Unicode);
        using var shell = await WithScriptAsync();
        await shell.DefineAsync("configuration=$HOME/settings; property() { [ $1 != Environment ] || echo SWARMNET_LISTEN_ADDR=:1; }", default);
        Assert.That(await shell.RunAsync("read", ["settings"], default), Is.EqualTo("has=advertise-addr\nhas=listen-addr\n\n"));
    }

    [Test]
    public async Task The_command_of_a_user_stays_text_and_cannot_end_or_confuse_the_session()
    {
        using var shell = await WithScriptAsync();
        var log = $"{_home.Root}/log";
        await shell.RunAsync("run", ["run_logged", log, "cat; echo 'a  \"b' # c"], default);
        Assert.That(await File.ReadAllTextAsync(log), Is.EqualTo("a  \"b\n"));
        var error = await Assert.ThrowsAsync<CliException>(
            () => shell.RunAsync("run", ["run_logged", log, $"echo '{MachineShell.Marker}0'; exit 7"], default));
        Assert.That(error!.Where, Is.EqualTo($"> {MachineShell.Marker}0\nthe command exited with code 7"));
    }

    private async Task<MachineShell> WithScriptAsync()
    {
        var shell = Start();
        await shell.LoginAsync(_ => "", default);
        Assert.That(await shell.DefineAsync(
            $"{MachineFiles.Script}\nbinary=$HOME/swarmnet staged=$HOME/staged temporary=$HOME socket=$HOME/none.sock", default));
        return shell;
    }

    private void Program(string name, string text) => File.SetUnixFileMode(
        _home.Write(name, $"#!/bin/sh\n{text}\n"), UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute);

    private MachineShell Start(string program = "/bin/sh")
    {
        _home.Variables["PATH"] = $"{_home.Root}:/usr/bin:/bin";
        var start = _home.StartInfo("/bin/sh", "-c", $"printf 'A banner without a line end'; exec {program}");
        (start.RedirectStandardInput, start.RedirectStandardOutput) = (true, true);
        return new MachineShell(new Pipes(Process.Start(start)!), TimeProvider.System);
    }

    private sealed class Pipes(Process process) : MemoryStream
    {
        public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default) =>
            process.StandardInput.BaseStream.WriteAsync(buffer, cancellationToken);

        public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) =>
            process.StandardOutput.BaseStream.ReadAsync(buffer, cancellationToken);

        protected override void Dispose(bool disposing)
        {
            process.Kill();
            process.Dispose();
            base.Dispose(disposing);
        }
    }
}

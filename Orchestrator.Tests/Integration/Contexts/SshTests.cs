using System.Diagnostics;
using Orchestrator.Client.CommandLine;
using Orchestrator.Tests.Support.Contexts;

namespace Orchestrator.Tests.Integration.Contexts;

/// <summary><c>ssh://</c> addresses through OpenSSH, with a server and keys of the test's own.</summary>
internal sealed class SshTests
{
    private const string Server = "/usr/sbin/sshd";

    [Test]
    public async Task Commands_exec_and_copy_work_through_ssh()
    {
        if (!File.Exists(Server) || Programs.Find("ssh") is null || Programs.Find("docker") is null)
            Assert.Ignore("needs openssh-server and docker");
        if (Environment.IsPrivilegedProcess)
            Directory.CreateDirectory("/run/sshd"); // the service's unit would create it
        using var home = new UserHome();
        await using var daemon = await DaemonProcess.StartAsync();
        await daemon.InitAsync();
        var port = ReservedPort.Next();
        var log = Path.Combine(home.Root, "sshd.log");
        using var server = Process.Start(Server, ["-D", "-f", await ConfigureAsync(home, port), "-E", log]);
        try
        {
            await Eventually.True("the ssh server", () => File.Exists(log) && File.ReadAllText(log).Contains("Server listening"));
            var host = $"ssh://{Environment.UserName}@127.0.0.1:{port}";
            (await home.SwarmnetAsync("-H", host + daemon.Socket, "service", "create", "--name", "web", "--timeout", "60s", "sleep", "6000")).Succeeded();
            Assert.That(File.ReadLines(log).Count(line => line.StartsWith("Accepted", StringComparison.Ordinal)), Is.EqualTo(1));

            await home.SucceedAsync("context", "create", "lab", "--host", host + daemon.Socket);
            await home.SucceedAsync("context", "use", "lab");
            // A busy machine may exceed the time limit of a completion.
            await Eventually.Get("the completion", () => home.SwarmnetAsync("__complete", "--", "service", "ps", ""), result => result.All == "web\n");
            var exec = await home.SwarmnetAsync("exec", "web", "sh", "-c", "echo inside; exit 9");
            Assert.That((exec.ExitCode, exec.All), Is.EqualTo((9, "inside\n")));
            var content = string.Join('\n', Enumerable.Range(0, 300_000));
            (await home.SwarmnetAsync("cp", home.Write("sent", content), $"web:{daemon.Scratch}/copied")).Succeeded();
            Assert.That(await File.ReadAllTextAsync($"{daemon.Scratch}/copied"), Is.EqualTo(content));
            Assert.That((await home.DockerAsync("-H", host + daemon.Socket, "service", "ls")).Succeeded(), Does.Contain("web"));

            var noDaemon = await home.SwarmnetAsync("-H", $"{host}{home.Root}/none.sock", "service", "ls");
            Assert.That((noDaemon.ExitCode, noDaemon.Errors.Contains("no such socket")), Is.EqualTo((ExitCode.Unreachable, true)), noDaemon.Errors);
            home.Write("authorized", "");
            Assert.That((await home.SwarmnetAsync("service", "ls")).Errors, Does.Contain("Permission denied"));
            await Eventually.True("the end of every ssh process", () => Programs.With($"{daemon.Socket} system dial-stdio").IsEmpty);
        }
        finally
        {
            server.Kill(entireProcessTree: true);
        }
    }

    [Test]
    public async Task Keepalives_are_sent_although_the_user_has_a_control_path()
    {
        using var home = new UserHome();
        var ssh = home.Write("ssh", $"""
            #!/bin/sh
            if [ "$1" = -G ]; then printf 'controlmaster auto\ncontrolpath /own\n'; else echo "$*" >{home.Root}/arguments; fi
            """);
        File.SetUnixFileMode(ssh, UnixFileMode.UserRead | UnixFileMode.UserExecute);
        home.Variables["PATH"] = $"{home.Root}:{Environment.GetEnvironmentVariable("PATH")}";
        await home.SwarmnetAsync("-H", "ssh://host.invalid", "service", "ls");
        Assert.That(
            await File.ReadAllTextAsync($"{home.Root}/arguments"), Does.Contain("ServerAliveInterval=15").And.Not.Contain("ControlMaster"));
    }

    /// <returns>the server's configuration file</returns>
    private static async Task<string> ConfigureAsync(UserHome home, int port)
    {
        var root = home.Root;
        foreach (var key in (string[])["host", "user"])
            (await Programs.RunAsync("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", $"{root}/{key}")).Succeeded();
        File.Copy($"{root}/user.pub", $"{root}/authorized");
        home.Write("known", $"[127.0.0.1]:{port} {await File.ReadAllTextAsync($"{root}/host.pub")}");
        // ssh finds ~/.ssh through the user database and not through HOME.
        Script("ssh", $"exec {Programs.Find("ssh")} -F none -i {root}/user -o IdentitiesOnly=yes -o IdentityAgent=none -o BatchMode=yes -o UserKnownHostsFile={root}/known \"$@\"");
        Script("swarmnet", $"DOTNET_ROOT={Environment.GetEnvironmentVariable("DOTNET_ROOT")} exec {Programs.Swarmnet} \"$@\"");
        home.Variables["PATH"] = $"{root}:{Environment.GetEnvironmentVariable("PATH")}";
        return home.Write("sshd_config", $"""
            ListenAddress 127.0.0.1:{port}
            HostKey {root}/host
            AuthorizedKeysFile {root}/authorized
            AuthenticationMethods publickey
            PidFile none
            StrictModes no
            SetEnv PATH={home.Variables["PATH"]} HOME={root}
            """);

        void Script(string name, string line) =>
            File.SetUnixFileMode(home.Write(name, $"#!/bin/sh\n{line}\n"), UnixFileMode.UserRead | UnixFileMode.UserExecute);
    }
}

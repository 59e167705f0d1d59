using System.Text.RegularExpressions;
using Orchestrator.Tests.Support.Contexts;

namespace Orchestrator.Tests.Integration.Contexts;

/// <summary>Both clients against real managers over TLS.</summary>
internal sealed class RemoteAccessTests
{
    public static DaemonSetup WithTls => new() { MoreArguments = ["--host", "tls://127.0.0.1:0"] };

    public static Task<string> TlsAddressAsync(DaemonProcess daemon) => Eventually.Get(
        "the TLS address in the log",
        () => Task.FromResult(Regex.Match(daemon.ReadLog(), @"over TLS on https://([\d.:]+)").Groups[1].Value),
        address => address.Length > 0);

    [Test]
    public async Task Both_clients_work_with_three_managers_and_ours_continues_when_the_leader_is_killed()
    {
        if (Programs.Find("docker") is null)
            Assert.Ignore("needs docker");
        using var home = new UserHome();
        await using var managers = new DaemonGroup();
        for (var i = 1; i <= 3; i++)
            managers.Add(await DaemonProcess.StartAsync(WithTls with { Hostname = $"m{i}" }));
        await managers.FormAsync();
        var addresses = await Task.WhenAll(managers.Select(TlsAddressAsync));
        (await managers[0].SwarmnetAsync(["access", "update", .. addresses.Select(address => $"--address={address}")])).Succeeded();
        (await managers[0].SwarmnetAsync("user", "create", "dev", "--role", "admin", "--output", $"{home.Root}/dev.tar")).Succeeded();

        (await home.DockerAsync("context", "import", "prod", "dev.tar")).Succeeded();
        Assert.That((await home.DockerAsync("--context", "prod", "node", "ls", "-q")).Succeeded().Split('\n'), Has.Length.EqualTo(3));
        (await home.DockerAsync("--context", "prod", "service", "create", "-d", "--no-resolve-image", "--name", "web",
            "--constraint", "node.labels.go==yes", "sleep", "6000")).Succeeded();
        (await managers[0].SwarmnetAsync("user", "create", "guest", "--role", "viewer", "--output", $"{home.Root}/guest.tar")).Succeeded();
        (await home.DockerAsync("context", "import", "guest", "guest.tar")).Succeeded();
        Assert.That((await home.DockerAsync("--context", "guest", "inspect", "-f", "{{.Spec.Name}}", "web")).Succeeded(), Is.EqualTo("web"));
        (await home.DockerAsync("context", "export", "prod", "exported.tar")).Succeeded();
        await home.SucceedAsync("context", "import", "prod", "exported.tar");
        await home.SucceedAsync("context", "use", "prod");
        foreach (var address in addresses)
            Assert.That(await home.SucceedAsync("--context", "prod", "-H", $"tcp://{address}", "whoami"), Does.Contain("dev"));

        // Waits for a task that can only be placed after the kill.
        var scaling = home.RunAsync("service", "scale", "web=2");
        await Eventually.Get("the scaled service", () => home.SucceedAsync("service", "ls"), list => list.Contains("0/2"));
        await managers[0].Kill9Async();
        await Eventually.Get("a new leader", () => home.RunAsync("node", "ls"), list => Regex.IsMatch(list.Out, "m[23] .*Leader"));
        await home.SucceedAsync("node", "update", "--label-add", "go=yes", "m2");
        var outcome = await scaling;
        Assert.That(outcome.ExitCode, Is.Zero, outcome.Error);
        Assert.That((await home.SwarmnetAsync("exec", "web.1", "echo", "inside")).Succeeded(), Is.EqualTo("inside"));

        (await managers[1].SwarmnetAsync("user", "rm", "dev")).Succeeded();
        Assert.That((await home.RunAsync("service", "ls")).Error, Does.Contain("revoked").And.Contain("context import --force prod"));
    }
}

using System.Text.RegularExpressions;

namespace Orchestrator.Tests.Integration.Samples;

/// <summary>
/// Runs each command of the tutorial on the host that its prompt names. The lab replaces the installation step, and its
/// images replace Docker Hub.
/// </summary>
[Category("Lab"), Category("Quiet")]
[NonParallelizable]
internal sealed partial class TutorialTests
{
    private static readonly int[] Hosts = [1, 2, 3];

    /// <summary>Read-only commands whose result takes a moment to appear. They are repeated until the output matches.</summary>
    private static readonly Dictionary<string, string> Observations = new()
    {
        ["swarmnet node ls"] = "(?s)^(?=.*Leader).*Ready.*Ready.*Ready",
        ["swarmnet stack services app"] = "(?s)app_db [^\n]* 1/1.*app_writer [^\n]* 3/3",
        ["swarmnet volume ls"] = "app_data .*host[123]",
        ["docker exec $(docker ps -qf name=app_writer) wc -l /ledger/acknowledged"] = "^[1-9]",
        ["curl http://127.0.0.1:8080/"] = "nginx",
        ["swarmnet route ls"] = "app.test .* web .* 80 .* internal .* 2 .*ready",
        ["curl --cacert ~/ca.pem --resolve app.test:443:127.0.0.1 https://app.test/"] = "nginx",
    };

    private readonly List<DaemonProcess> _daemons = [];
    private readonly Dictionary<string, string> _outputs = [];
    private Lab? _lab;

    [TearDown]
    public async Task DownAsync()
    {
        foreach (var daemon in _daemons)
            await daemon.DisposeAsync();
        if (_lab is not null)
            await _lab.DisposeAsync();
    }

    [Test]
    public async Task The_commands_work_as_written()
    {
        var lab = _lab = await Lab.UpAsync(Hosts.Length);
        var images = (await Programs.RunAsync($"{Programs.RepositoryRoot}/scripts/lab-cache", "images")).Succeeded();
        await Task.WhenAll(Hosts.Select(host => lab.DockerAsync(host, "load", "-qi", images)));
        foreach (var host in Hosts)
            await InstallAsync(lab, host);

        var tutorial = await File.ReadAllTextAsync($"{Programs.RepositoryRoot}/docs/start/tutorial.md");
        foreach (Match line in Prompt().Matches(tutorial))
        {
            var (host, written) = (int.Parse(line.Groups["host"].Value, null), line.Groups["command"].Value);
            var command = written.Replace("192.168.1.10", lab.Address(1))
                .Replace("TOKEN", _outputs.GetValueOrDefault("swarmnet join-token --quiet manager"));
            var result = Observations.TryGetValue(written, out var expected)
                ? await Eventually.Get(command, () => RunAsync(lab, host, command), seen => Regex.IsMatch(seen.Output, expected))
                : await RunAsync(lab, host, command);
            await TestContext.Out.WriteLineAsync($"host{host}# {written}\n{result}");
            _outputs[written] = result.Succeeded();
        }

        Assert.That(_outputs.Keys, Is.SupersetOf(Observations.Keys));
        Assert.That(HostName().Matches(_outputs["swarmnet service ps app_db"]).Select(name => name.Value).ToArray(),
            Has.Length.EqualTo(2).And.All.EqualTo(HostName().Match(_outputs["swarmnet service ps app_db"]).Value));
        foreach (var host in Hosts)
            await Eventually.Get($"no volume on host{host}",
                () => lab.DockerAsync(host, "volume", "ls", "-qf", "name=app_"), volumes => volumes.Length == 0);
    }

    private async Task InstallAsync(Lab lab, int host)
    {
        var daemon = await DaemonProcess.StartAsync(LabCluster.SetupOf(lab, host, "docker"));
        _daemons.Add(daemon);
        File.CreateSymbolicLink(Path.Combine(Directory.CreateDirectory($"{lab.ProjectOf(host)}/bin").FullName, "swarmnet"),
            daemon.Program);
        await File.WriteAllTextAsync($"{lab.ProjectOf(host)}/cwd", Programs.RepositoryRoot);
    }

    /// <summary>The working directory carries over between the commands of a host, as in a terminal.</summary>
    private Task<ProgramResult> RunAsync(Lab lab, int host, string command)
    {
        var (daemon, prefix) = (_daemons[host - 1], lab.RunIn(host));
        return Programs.RunAsync(prefix[0],
        [
            .. prefix[1..], "env", $"HOME={lab.Project}", $"SWARMNET_HOST=unix://{daemon.Socket}",
            $"DOCKER_HOST=unix://{lab.Socket(host)}", "bash", "-eo", "pipefail", "-c",
            $"PATH=~/bin:$PATH; cd \"$(cat ~/cwd)\"; {command}; pwd >~/cwd",
        ]);
    }

    [GeneratedRegex(@"^host(?<host>\d)# (?<command>.+)$", RegexOptions.Multiline)]
    private static partial Regex Prompt();

    [GeneratedRegex(@"\bhost\d\b")]
    private static partial Regex HostName();
}

using System.Diagnostics;
using Orchestrator.Tests.Integration.Operations;

namespace Orchestrator.Tests.Integration.Applications;

/// <summary>Three managers with default settings, an administrator's shell and an application's client.</summary>
internal sealed class ApplicationLab(LabCluster cluster, Application application)
{
    public static readonly ImmutableArray<int> Hosts = [1, 2, 3];

    private static readonly string Files = $"{Programs.RepositoryRoot}/Orchestrator.Tests/Testdata/applications";
    private static readonly TimeSpan CommandTimeout = TimeSpan.FromMinutes(6);

    private string _programs = "";
    private int _entryHost = 1;
    private string[] _clientPlace = ["client"];

    public string ComposeFile => $"{Home}/project/compose.yaml";

    public string Repository => $"{Lab.Directory}/backups";

    private Lab Lab => cluster.Lab;

    private string Home => $"{Lab.Directory}/home";

    public async Task InstallAsync()
    {
        _programs = $"{await CachedAsync("clients")}/bin";
        foreach (var entry in application.Images)
        {
            var archive = await CachedAsync(entry);
            await Task.WhenAll(Hosts.Select(host => Lab.DockerAsync(host, "load", "-qi", archive)));
        }
        // All hosts share one disk, on which the images' writeback would delay the managers' logs.
        (await Programs.RunAsync("sync", "--file-system", Lab.Directory)).Succeeded();
        await cluster.PromoteAllAsync();
        Directory.CreateDirectory($"{Home}/client");
        File.CreateSymbolicLink($"{Home}/swarmnet", Programs.Swarmnet);
        (await Programs.RunAsync("cp", "-r", $"{Files}/{application.Folder}", $"{Home}/project")).Succeeded();
    }

    /// <summary>Commands and the client use this host from now on.</summary>
    public async Task EnterThroughAsync(int host)
    {
        _entryHost = host;
        if (!application.HasInternalClient)
            return;
        var container = await Site.PollAsync($"the client's container on host{host}",
            () => Lab.DockerAsync(host, "ps", "-qf", "name=^client"), ids => Site.Lines(ids).Length == 1);
        var process = await Lab.DockerAsync(host, "inspect", "-f", "{{.State.Pid}}", container.Trim());
        _clientPlace = ["task", process.Trim()];
    }

    /// <summary>Runs one command per line. All must succeed, and the result is the output of the last one.</summary>
    public async Task<string> AdministerAsync(string commands)
    {
        var output = "";
        foreach (var command in Site.Lines(commands))
        {
            var result = await TryAdministerAsync(command);
            await TestContext.Out.WriteLineAsync($"$ {command}\n{result}");
            output = result.Succeeded();
        }
        return output;
    }

    public Task<ProgramResult> TryAdministerAsync(string script) =>
        RunAsync("project", $"PATH=~:$PATH; {script}",
        [
            "run", $"{_entryHost}", "env", $"SWARMNET_HOST=unix://{cluster.Daemon(_entryHost).Socket}",
            $"DOCKER_HOST=unix://{Lab.Socket(_entryHost)}",
        ]);

    public Task<ProgramResult> TryClientAsync(string script) =>
        RunAsync("client", $"PATH={_programs}:$PATH; {script}",
        [
            .. _clientPlace, "env", $"HOST={Lab.Address(_entryHost)}", $"CLIENTS={Files}/clients", "no_proxy=*",
            "timeout", "30",
        ]);

    /// <summary>Reads the engines, because managers still report the tasks of a host that has rebooted.</summary>
    public async Task<StackContainer[]> ContainersAsync()
    {
        const string Format = """{{.Label "com.docker.swarm.service.name"}} {{.ID}} {{.Status}}""";
        var hosts = await Task.WhenAll(Hosts.Select(async host =>
            Site.Lines(await Lab.DockerAsync(host, "ps", "-f", "name=^app_", "--format", Format))
                .Select(line => line.Split(' ', 3))
                .Select(fields => new StackContainer(fields[0]["app_".Length..], fields[1], fields[2], host))));
        return [.. hosts.SelectMany(containers => containers)];
    }

    public async Task<int> HostOfAsync(string volume) =>
        (await AdministerAsync($"swarmnet volume ls | grep -oP '^{volume} +host\\K\\d(?=.* in use)'"))[0] - '0';

    public async Task RebootAsync(int host)
    {
        await Lab.Reboot(host);
        await cluster.Daemon(host).StartAgainAsync();
    }

    private static async Task<string> CachedAsync(string entry)
    {
        var cached = await Programs.RunAsync($"{Programs.RepositoryRoot}/scripts/lab-cache", entry);
        if (cached.ExitCode != 0)
            Assert.Ignore($"needs {entry}: {cached.Errors.Trim()}");
        return cached.Output.Trim();
    }

    private Task<ProgramResult> RunAsync(string folder, string script, string[] place) => Programs.RunAsync(
        new ProcessStartInfo(Lab.Command[0], [.. Lab.Command[1..], .. place, "bash", "-eo", "pipefail", "-c", script])
        {
            WorkingDirectory = $"{Home}/{folder}",
            Environment = { ["HOME"] = Home },
        },
        CommandTimeout);
}

internal sealed record StackContainer(string Service, string Id, string Status, int Host)
{
    /// <summary>It has no health check, or passes it.</summary>
    public bool IsHealthy => !Status.Contains("starting") && !Status.Contains("unhealthy");
}
